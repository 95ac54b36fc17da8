package podnode

import (
	"bytes"
	"io"
	"net"
	"testing"
)

// TestOutputIsEncrypted checks that an agent's data arrives, that its standard output reveals
// neither the data nor the key, and that no two agents produce the same output.
func TestOutputIsEncrypted(t *testing.T) {
	text := bytes.Repeat([]byte("a node's answer\n"), 100)
	var logs [2]bytes.Buffer
	for i := range logs {
		test, agent := net.Pipe()
		var key bytes.Buffer
		go func() {
			defer agent.Close()
			if s, err := encrypted(duplex{io.TeeReader(agent, &key), io.MultiWriter(&logs[i], agent), agent}); err == nil {
				s.Write(text[:7])
				s.Write(text[7:])
			}
		}()
		s, err := decrypted(test)
		if err != nil {
			t.Fatal(err)
		}
		if got, err := io.ReadAll(s); !bytes.Equal(got, text) {
			t.Fatalf("received %q, %v", got, err)
		}
		if log := logs[i].Bytes(); bytes.Contains(log, text[:16]) || bytes.Contains(log, key.Bytes()) {
			t.Errorf("the log shows the text or the key: %q", log)
		}
	}
	if bytes.Equal(logs[0].Bytes(), logs[1].Bytes()) {
		t.Error("two agents use the same keystream")
	}
}
