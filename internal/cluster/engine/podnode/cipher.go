package podnode

import (
	"crypto/aes"
	"crypto/cipher"
	"crypto/rand"
	"io"
)

// The agent's side of the stream is its container's standard output, which the container runtime copies into the pod's log. So
// the agent encrypts all that it writes, with AES in counter mode. Standard input is not logged: it carries the key, and the rest
// of that direction unencrypted.
//
// This hides the data from readers of the log. It authenticates nothing: the connection to the API server does that.

// A streamKey encrypts the output of one agent. It must never be used for another agent, because the counter always starts at
// zero.
type streamKey [32]byte

func (k *streamKey) keystream() cipher.Stream {
	block, err := aes.NewCipher(k[:])
	if err != nil {
		panic(err) // only for a key of the wrong size
	}
	return cipher.NewCTR(block, make([]byte, aes.BlockSize))
}

// A duplex is a stream whose reader or writer has been wrapped.
type duplex struct {
	io.Reader
	io.Writer
	io.Closer
}

// decrypted sends a new key to an agent, and returns the test's side of the stream.
func decrypted(s io.ReadWriteCloser) (io.ReadWriteCloser, error) {
	var key streamKey
	rand.Read(key[:])
	if _, err := s.Write(key[:]); err != nil {
		return nil, err
	}
	return duplex{cipher.StreamReader{S: key.keystream(), R: s}, s, s}, nil
}

// encrypted receives the key, and returns the agent's side of the stream. Writes to it must not be
// concurrent.
func encrypted(s io.ReadWriteCloser) (io.ReadWriteCloser, error) {
	var key streamKey
	if _, err := io.ReadFull(s, key[:]); err != nil {
		return nil, err
	}
	return duplex{s, cipher.StreamWriter{S: key.keystream(), W: s}, s}, nil
}
