// Package nettrace reports where a process and its descendants connect and send datagrams to.
//
// The kernel's socket tables cannot tell that: a closed connection has no owner there, and a
// datagram leaves no entry. So the process starts under a seccomp filter that pauses connect,
// sendmsg, sendmmsg and sendto with an address until this process has seen the destination
// (seccomp_unotify(2)). Every call then proceeds unchanged. This needs Linux 5.5 and no
// privileges, but unless the caller is root, setuid programs do not gain any under the filter.
// Requests made through io_uring, and programs for another architecture, are not seen.
package nettrace

// Enabled reports whether nodes are traced here, given the value of trace in [network].
func Enabled(setting string) bool { return setting != "off" && Available() == nil }

// Launch calls start, which starts the executable at path, through launch unless that is nil. An
// executable that would lose its privileges is not traced. path may be empty.
func Launch[T any](launch func(start func()), path string, start func() (T, error)) (process T, err error) {
	if launch == nil || gainsPrivileges(path) {
		return start()
	}
	launch(func() { process, err = start() })
	return process, err
}
