package relay

import (
	"bytes"
	"sync"
)

// This file notices a client that starts TLS without the name of its server. See RFC 8446, section 4.1.2, and RFC 6066, section 3.

// helloOffsets are where a ClientHello may begin in what a client sends: at once, or after the SSLRequest of PostgreSQL.
var helloOffsets = []int{0, 8}

// maxOpening is the size in bytes of the last offset and one record.
const maxOpening = 8 + 5 + 1<<14

// An opening is the beginning of what a client has sent. It is safe for concurrent use.
type opening struct {
	mu   sync.Mutex
	sent []byte
}

// lacksName adds some bytes, and reports whether the client has sent a whole ClientHello without a server name.
func (o *opening) lacksName(b []byte) bool {
	o.mu.Lock()
	defer o.mu.Unlock()
	if len(o.sent) >= maxOpening {
		return false
	}
	o.sent = append(o.sent, b...)
	for _, offset := range helloOffsets {
		if extensions, ok := extensionsOf(o.sent[min(offset, len(o.sent)):]); ok {
			return !hasServerName(extensions)
		}
	}
	return false
}

// extensionsOf returns the extensions of the ClientHello with which b begins. It reports false if there is none, or only a part.
func extensionsOf(b []byte) (extensions []byte, ok bool) {
	const (
		handshakeRecord = "\x16\x03" // with the major version
		typeOffset      = 5
		clientHello     = 1
		fixedSize       = typeOffset + 4 + 2 + 32 // up to the session's ID, after the message's header, the version and the random
	)
	if len(b) < fixedSize || !bytes.HasPrefix(b, []byte(handshakeRecord)) || b[typeOffset] != clientHello {
		return nil, false
	}
	b = b[fixedSize:]
	for _, lengthSize := range []int{1, 2, 1, 2} { // the session's ID, the cipher suites, the compression methods, the extensions
		if extensions, b, ok = cutVector(b, lengthSize); !ok {
			break
		}
	}
	return extensions, ok
}

func hasServerName(extensions []byte) bool {
	const serverName = "\x00\x00"
	for len(extensions) >= len(serverName) {
		if bytes.HasPrefix(extensions, []byte(serverName)) {
			return true
		}
		_, extensions, _ = cutVector(extensions[len(serverName):], 2)
	}
	return false
}

// cutVector splits b after a field whose length precedes it in so many bytes. It reports false if b is too short.
func cutVector(b []byte, lengthSize int) (field, rest []byte, ok bool) {
	if len(b) < lengthSize {
		return nil, nil, false
	}
	length := 0
	for _, digit := range b[:lengthSize] {
		length = length<<8 | int(digit)
	}
	if b = b[lengthSize:]; len(b) < length {
		return nil, nil, false
	}
	return b[:length], b[length:], true
}
