package crashlog

import "github.com/distkit/dist/internal/text/lazy"

// CertificateRemedy is the remedy for what RejectsAddress finds.
const CertificateRemedy = `a TLS certificate is not valid for a node's address, which differs in each run: ` +
	`set addresses = "ports" in [network] of distributed.toml and use a certificate for 127.0.0.1, ` +
	`or have clients verify a name instead, as with tls.Config.ServerName`

// RejectsAddress reports whether a line says that a certificate is not valid for an IP address.
func RejectsAddress(line string) bool { return wrongAddress().MatchString(line) }

// wrongAddress matches the errors of Go, OpenSSL and Python, Java, and Node.js.
var wrongAddress = lazy.Regexp(`x509: certificate is valid for .*(, not|none matched) \d+\.\d+\.|doesn't contain any IP SANs` +
	`|IP address mismatch|No subject alternative names matching IP|IP: \S+ is not in the cert's list`)
