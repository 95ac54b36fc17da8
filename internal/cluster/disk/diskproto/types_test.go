package diskproto

import (
	"strings"
	"testing"
)

func TestFaultMatches(t *testing.T) {
	for _, test := range []struct{ pattern, selected, spared string }{
		{"", "a wal/1", ""},
		{"*.log", "a.log wal/b.log a.log/part", "a.logs log"},
		{"wal", "wal wal/1 db/wal/1", "wal2 wal2/1 mywal"},
		{"wal/", "wal/1 db/wal/1", "wal2/1"},
		{"./wal", "wal wal/1", "db/wal db/wal/1"},
		{"wal/*", "wal/1 wal/old/1", "wal db/wal/1"},
		{"db/*/1", "db/wal/1", "db/1 db/a/b/1"},
		{"[", "", "[ a"},
	} {
		f := Fault{Files: test.pattern}
		for want, names := range map[bool]string{true: test.selected, false: test.spared} {
			for name := range strings.FieldsSeq(names) {
				if got := f.Matches(name); got != want {
					t.Errorf("%q matches %q: %t, want %t", test.pattern, name, got, want)
				}
			}
		}
	}
}

func TestLostString(t *testing.T) {
	for want, lost := range map[string]Lost{
		"nothing was lost": {},
		"lost 1 byte of a, 4096 bytes of b; undone: create c":                        {Files: []LostFile{{"a", 1, 0}, {"b", 4096, 0}}, Names: []string{"create c"}},
		"lost 9 bytes of a (a torn write: only its first 512 bytes survived)":        {Files: []LostFile{{"a", 9, 512}}},
		"undone: 1, 2, 3, 4, 5, 6, 7, 8":                                             {Names: strings.Fields("1 2 3 4 5 6 7 8")},
		"undone: 1, 2, 3, 4, 5, 6, 7, 8 and 2 more":                                  {Names: strings.Fields("1 2 3 4 5 6 7 8 9 10")},
		"nothing was lost; kept without a sync: size of a":                           {Survived: []string{"size of a"}},
		"nothing was lost; made durable by changes from outside the node: data of a": {Kept: []string{"data of a"}},
	} {
		if got := lost.String(); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

func TestCrashString(t *testing.T) {
	for want, crash := range map[string]Crash{
		`killed before "sync a"`:                        {Before: "sync a"},
		`powered off before "sync a": undone: create a`: {Before: "sync a", PowerOff: true, Lost: Lost{Names: []string{"create a"}}},
	} {
		if got := crash.String(); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
