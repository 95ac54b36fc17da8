package randstream

import (
	"testing"

	"github.com/distkit/dist/internal/failure/stack"
)

func at(function string, line int) stack.Frame {
	return stack.Frame{Function: function, File: "a.go", Line: line}
}

func TestOtherLinesChangeNoStream(t *testing.T) {
	before, edited := Set{Seed: 1}, Set{Seed: 1}
	want := *before.Stream(Map, at("p.f", 10), "range", true)
	edited.Stream(Map, at("p.f", 10), "fmt.Println", false)
	edited.Stream(Number, at("p.f", 11), "range", true)
	edited.Stream(Map, at("p.g", 3), "range", true)
	if got := *edited.Stream(Map, at("p.f", 12), "range", true); got != want {
		t.Errorf("got %x, want %x", got, want)
	}
	if *edited.Stream(Map, at("p.f", 13), "range", true) == want || len(edited.Rolled()) != 4 {
		t.Errorf("a second line has the same numbers, or the dice are wrong: %v", edited.Rolled())
	}
}

func TestRerollChangesOnlyItsStreams(t *testing.T) {
	first := Set{Seed: 1}
	a, b := *first.Stream(Number, at("p.a", 1), "", true), *first.Stream(Number, at("p.b", 1), "", true)
	if first.Stream(Clock, at("p.c", 1), "", true) != nil {
		t.Error("the seed of a generator is changed without a reroll")
	}
	rolled := first.Rolled()
	again := Set{Seed: 1, Reroll: Reroll{Salt: 1, Streams: []ID{rolled[0].ID, rolled[2].ID}}}
	if *again.Stream(Number, at("p.a", 1), "", true) == a || *again.Stream(Number, at("p.b", 1), "", true) != b || again.Stream(Clock, at("p.c", 1), "", true) == nil {
		t.Error("the wrong dice have other numbers")
	}
}
