package history

import (
	"bytes"
	"errors"
	"slices"
	"strings"
	"testing"

	"github.com/distkit/dist/internal/check/oplog"
)

func TestSingleOperations(t *testing.T) {
	j := &judge{TB: t}
	h := New[op, string](j)
	called, release, done := make(chan struct{}), make(chan struct{}), make(chan error)
	lost := errors.New("lost")
	go func() {
		_, err := h.Write(op{"x", "1"}, func() (string, error) {
			close(called)
			<-release
			return "", lost
		})
		done <- err
	}()
	<-called
	if got, err := h.Read(op{key: "x"}, func() (string, error) { return "1", nil }); got != "1" || err != nil {
		t.Errorf("Read = %q, %v", got, err)
	}
	Linearizable(h, byKey, register) // the write that was read has not returned
	if j.failures.Len() > 0 {
		t.Error(&j.failures)
	}
	close(release)
	if err := <-done; err != lost {
		t.Errorf("Write = %v", err)
	}
	if ops := h.Operations(); len(ops) != 2 || ops[0].Client == ops[1].Client || !ops[0].Known || ops[1].Known {
		t.Errorf("operations: %v", ops)
	}

	h.Write(op{"x", "2"}, func() (string, error) { return "", ErrNotDone })
	h.Read(op{key: "x"}, func() (string, error) { return "2", nil })
	Linearizable(h, byKey, register)
	if !strings.Contains(j.failures.String(), "not linearizable") {
		t.Errorf("a refused write was read, and the test says: %s", &j.failures)
	}

	saved := h.encode(nil)
	l, anomalies, err := oplog.ReadFrom(bytes.NewReader(saved.Data))
	if err != nil {
		t.Fatal(err)
	}
	if saved.Verdict != "invalid" || len(l.Ops) != 4 || len(anomalies) != 1 ||
		!slices.ContainsFunc(anomalies[0].Ops, func(i int) bool { return strings.HasSuffix(l.Ops[i].Text, "→ 2") }) {
		t.Errorf("%s:\n%s", saved.Verdict, saved.Data)
	}
}
