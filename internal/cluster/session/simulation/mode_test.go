package simulation

import "testing"

func TestFallback(t *testing.T) {
	for mode, want := range map[Mode][3]Fallback{
		All:      {NoWord: Run, Simulate: Run, Only: Skip},
		AllTwice: {NoWord: Run, Simulate: Run, Only: Skip},
		On:       {Fail, Fail, Fail},
		Twice:    {Fail, Fail, Fail},
	} {
		for word, fallback := range want {
			if got := mode.Fallback(Word(word)); got != fallback {
				t.Errorf("%s, word %d: got %d, want %d", mode, word, got, fallback)
			}
		}
	}
}
