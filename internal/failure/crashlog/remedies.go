package crashlog

import (
	"fmt"
	"runtime"
	"slices"

	"github.com/distkit/dist/internal/text/lazy"
)

// Remedies explains the errors in some lines that come from the addresses and directories that dist gives to nodes.
func Remedies(lines []string) (remedies []string) {
	if slices.ContainsFunc(lines, rejectsAddress) {
		remedies = append(remedies, certificateRemedy)
	}
	if slices.ContainsFunc(lines, rejectsSocketPath) {
		remedies = append(remedies, fmt.Sprintf(socketPathRemedy, maxSocketPath()))
	}
	return remedies
}

const certificateRemedy = `a TLS certificate is not valid for a node's address, which differs in each run: ` +
	`set addresses = "ports" in [network] of distributed.toml and use a certificate for 127.0.0.1, ` +
	`or have clients verify a name instead, as with tls.Config.ServerName`

// rejectsAddress reports whether a line says that a certificate is not valid for an IP address.
func rejectsAddress(line string) bool { return wrongAddress().MatchString(line) }

// wrongAddress matches the errors of Go, OpenSSL and Python, Java, and Node.js.
var wrongAddress = lazy.Regexp(`x509: certificate is valid for .*(, not|none matched) \d+\.\d+\.|doesn't contain any IP SANs` +
	`|IP address mismatch|No subject alternative names matching IP|IP: \S+ is not in the cert's list`)

const socketPathRemedy = "the path of a Unix socket is too long, since the limit is %d bytes: " +
	"shorten the socket's name, or the nodes' directories with TMPDIR=/tmp"

// maxSocketPath returns the size of sun_path, less its terminating zero.
func maxSocketPath() int {
	if runtime.GOOS == "linux" || runtime.GOOS == "windows" {
		return 107
	}
	return 103
}

// rejectsSocketPath reports whether a line has an error that the length of a Unix socket's path has caused.
func rejectsSocketPath(line string) bool {
	if m := invalidSocket().FindStringSubmatch(line); m != nil {
		return len(m[1]+m[2]) > maxSocketPath()
	}
	return longSocket().MatchString(line)
}

// invalidSocket matches the errors of Go and Node.js, which give no reason. One of its groups is the path.
var invalidSocket = lazy.Regexp(`(?:listen|dial) unix(?:gram|packet)? (.+?): (?:bind|connect): invalid argument` +
	`|listen EINVAL: invalid argument (\S+)`)

// longSocket matches the errors of Python, Java, Rust and servers such as PostgreSQL.
var longSocket = lazy.Regexp(`(?i)(AF_UNIX|unix domain|socket|socket file) path .*too long|path must be shorter than SUN_LEN`)
