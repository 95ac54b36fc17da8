package catch

import (
	"bytes"
	"runtime"
	"testing"
)

func explode() { panic("boom") }

func TestCall(t *testing.T) {
	for _, test := range []struct {
		name   string
		f      func()
		panic  any
		goexit bool
	}{
		{name: "returns", f: func() {}},
		{name: "panics", f: explode, panic: "boom"},
		{name: "exits", f: runtime.Goexit, goexit: true},
		{name: "recovers by itself", f: func() {
			defer func() { _ = recover() }()
			explode()
		}},
	} {
		var outcomes []Outcome
		returned, done := false, make(chan struct{})
		go func() {
			defer close(done)
			Call(test.f, func(o Outcome) { outcomes = append(outcomes, o) })
			returned = true
		}()
		<-done
		if len(outcomes) != 1 {
			t.Fatalf("%s: %d outcomes, want 1", test.name, len(outcomes))
		}
		o := outcomes[0]
		if o.Panic != test.panic || o.Goexit != test.goexit || returned == test.goexit {
			t.Errorf("%s: panic %v, Goexit %t, Call returned %t", test.name, o.Panic, o.Goexit, returned)
		}
		if bytes.Contains(o.Stack, []byte("catch.explode(")) != (test.panic != nil) {
			t.Errorf("%s: the stack is %q", test.name, o.Stack)
		}
	}
}
