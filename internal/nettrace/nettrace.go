// Package nettrace reports where a process and its descendants connect and send datagrams to.
//
// The kernel's socket tables cannot tell that: a closed connection has no owner there, and a
// datagram leaves no entry. So the process starts under a seccomp filter that pauses connect,
// sendmsg, sendmmsg and sendto with an address until this process has seen the destination
// (seccomp_unotify(2)). Every call then proceeds unchanged. This needs Linux 5.5 and no
// privileges, but unless the caller is root, setuid programs do not gain any under the filter.
// Requests made through io_uring, and programs for another architecture, are not seen.
package nettrace

import "context"

// Enabled reports whether nodes are traced here, given the value of trace in [network].
func Enabled(setting string) bool { return setting != "off" && Available() == nil }

type launchKey struct{}

// With returns a context under which [Launch] starts processes through launch, or directly if
// that is nil. A context gets through the engine's interface, which cannot grow.
func With(ctx context.Context, launch func(start func())) context.Context {
	return context.WithValue(ctx, launchKey{}, launch)
}

// Launch calls start, which starts the executable at path, in the way that ctx asks for. An
// executable that would lose its privileges is not traced. path may be empty.
func Launch[T any](ctx context.Context, path string, start func() (T, error)) (process T, err error) {
	launch, _ := ctx.Value(launchKey{}).(func(func()))
	if launch == nil || gainsPrivileges(path) {
		return start()
	}
	launch(func() { process, err = start() })
	return process, err
}
