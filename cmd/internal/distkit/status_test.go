package distkit

import (
	"os"
	"path/filepath"
	"testing"
)

// A history without a read has failed its test, so checking it again must not pass. Jepsen would call it valid.
func TestCheckOfAHistoryWithoutReads(t *testing.T) {
	const (
		saved = `{"format":"distkit-history","version":1,"workload":"register","initial":null,"operations":1}
{"client":0,"outcome":"ok","call":1,"return":2,"steps":[{"f":"write","value":1}]}
`
		jepsen = `{:type :invoke, :f :write, :value 1, :process 0}
{:type :ok, :f :write, :value 1, :process 0}
`
	)
	file := filepath.Join(t.TempDir(), "history")
	for text, want := range map[string]int{saved: exitUnknown, jepsen: exitOK} {
		if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		if status, out := runCheck(t.Context(), t, nil, "-workload", "register", file); status != want {
			t.Errorf("%sstatus %d, want %d: %s", text, status, want, out)
		}
	}
}
