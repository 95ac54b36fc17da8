package goflags

import (
	"os"
	"path/filepath"
	"slices"
	"testing"
)

func TestSplit(t *testing.T) {
	for goflags, want := range map[string][]string{
		"":                              nil,
		"  -mod=mod\t-trimpath ":        {"-mod=mod", "-trimpath"},
		`'-modfile=/a b/x.mod' -v`:      {"-modfile=/a b/x.mod", "-v"},
		`"-ldflags=-X 'a=b'" "-tags=a"`: {"-ldflags=-X 'a=b'", "-tags=a"},
		`-ldflags="x"`:                  {`-ldflags="x"`},
		`'-tags=a`:                      {"-tags=a"},
	} {
		if got := Split(goflags); !slices.Equal(got, want) {
			t.Errorf("Split(%q) = %q, want %q", goflags, got, want)
		}
	}
}

func TestValue(t *testing.T) {
	flags := []string{"-mod=mod", "--tags=a", "-tags=b", "-v", "-modfile=x=y"}
	for name, want := range map[string]string{"mod": "mod", "tags": "b", "v": "", "modfile": "x=y", "ags": ""} {
		if got := Value(flags, name); got != want {
			t.Errorf("-%s is %q, want %q", name, got, want)
		}
	}
}

func TestLoadable(t *testing.T) {
	plain, vendored := t.TempDir(), t.TempDir()
	for _, dir := range []string{plain, vendored} {
		if err := os.WriteFile(filepath.Join(dir, "go.mod"), nil, 0o666); err != nil {
			t.Fatal(err)
		}
	}
	if err := os.MkdirAll(filepath.Join(vendored, "vendor"), 0o777); err != nil {
		t.Fatal(err)
	}
	below := filepath.Join(vendored, "a")
	if err := os.Mkdir(below, 0o777); err != nil {
		t.Fatal(err)
	}
	for _, test := range []struct{ goflags, dir, want string }{
		{"", plain, ""},
		{"-tags=a", plain, "-tags=a"},
		{"-modfile=x.mod", plain, "-modfile=x.mod -mod=readonly"},
		{"-modfile=x.mod", below, "-modfile=x.mod -mod=vendor"},
		{"-mod=mod -modfile=x.mod", below, "-mod=mod -modfile=x.mod"},
	} {
		if got := Loadable(test.goflags, test.dir); got != test.want {
			t.Errorf("%q becomes %q, want %q", test.goflags, got, test.want)
		}
	}
}

func TestOfCommandLine(t *testing.T) {
	for line, want := range map[string]string{
		"-v -count 1 ./...":                     "",
		"-C dir --modfile x.mod . -race":        "-modfile=x.mod -race=true",
		"-C=dir -gcflags=-l ./a":                "-gcflags=-l -gcflags=./a=-l",
		"-run -race -test.skip -a":              "",
		"-asmflags=-S":                          "-asmflags=-S -asmflags=.=-S",
		". -args -mod=mod":                      "",
		". -- -mod=mod":                         "",
		". -own value -mod=mod":                 "-mod=mod",
		". -own=value positional -mod=mod":      "",
		"-gcflags -l -ldflags=-s ./a ./b/...":   "-gcflags=-l -gcflags=./a=-l -gcflags=./b/...=-l -ldflags=-s",
		"-gcflags=all=-N -gcflags=a.com/b=-l .": "-gcflags=all=-N -gcflags=a.com/b=-l",
	} {
		if got := Join(OfCommandLine(Split(line))); got != want {
			t.Errorf("go test %s: %q, want %q", line, got, want)
		}
	}
}

func TestLastFlagCounts(t *testing.T) {
	dir := t.TempDir()
	got := Join(Rebase(Split("-race -gcflags=a=-N -tags=a -gcflags=b=-l --race=false -gcflags=a=-N -pgo=off"), dir, dir))
	if want := "-tags=a -gcflags=b=-l -race=false -gcflags=a=-N -pgo=off"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}
