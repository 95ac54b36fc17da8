package config

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestStrict(t *testing.T) {
	for _, test := range []struct {
		file, env   string
		strict, all bool
		err         string
	}{
		{file: "strict = true", strict: true},
		{file: `strict = "all"`, strict: true, all: true},
		{file: `strict = "all"`, env: "1", strict: true},
		{file: `strict = "all"`, env: "0"},
		{env: "all", strict: true, all: true},
		{file: `strict = "true"`, err: `it must be true, false or "all"`},
		{env: "every", err: `it must be true, false or "all"`},
	} {
		dir := t.TempDir()
		if err := os.WriteFile(filepath.Join(dir, FileName), []byte(test.file), 0o666); err != nil {
			t.Fatal(err)
		}
		t.Setenv("DIST_STRICT", test.env)
		switch c, err := Load(dir); {
		case err != nil || test.err != "":
			if err == nil || test.err == "" || !strings.Contains(err.Error(), test.err) {
				t.Errorf("%+v: got the error %v", test, err)
			}
		case c.Strict != test.strict || c.StrictAll != test.all:
			t.Errorf("%+v: got Strict %v and StrictAll %v", test, c.Strict, c.StrictAll)
		}
	}
}
