package gobuild

import "testing"

func TestNoSpace(t *testing.T) {
	for _, test := range []struct {
		said string
		file string
		full bool
	}{
		{"go build example.com/srv: copying /tmp/b001/exe/a.out to /small/output: write /small/output: no space left on device", "/small/output", true},
		{"go: creating work dir: mkdir /small/go-build1: no space left on device", "/small/go-build1", true},
		{"compile: writing output: write $WORK/b001/_pkg_.a: no space left on device", "", true},
		{"main.go:3:1: syntax error: non-declaration statement outside function body", "", false},
	} {
		if file, full := noSpace([]string{"# example.com/srv", test.said}); file != test.file || full != test.full {
			t.Errorf("%s: %q, %t", test.said, file, full)
		}
	}
}
