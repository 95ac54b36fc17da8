package gobuild

import (
	"bytes"
	"os"
	"path/filepath"
	"testing"
)

func TestSavedImportcfgIsVerified(t *testing.T) {
	for name, damage := range map[string]func(saved, archive string) error{
		"trimmed archive": func(_, archive string) error { return os.Remove(archive) },
		"changed archive": func(_, archive string) error { return os.WriteFile(archive, []byte("ARCHIVE"), 0o600) },
		"empty file":      func(saved, _ string) error { return os.Truncate(saved, 0) },
		"missing line": func(saved, _ string) error {
			text, _ := os.ReadFile(saved)
			return os.Truncate(saved, int64(bytes.LastIndex(text, []byte("packagefile"))))
		},
	} {
		saved, archive := filepath.Join(t.TempDir(), "importcfg"), filepath.Join(t.TempDir(), "a=b c")
		if err := os.WriteFile(archive, []byte("archive"), 0o600); err != nil {
			t.Fatal(err)
		}
		importcfg := []byte("packagefile fmt=" + archive + "\npackagefile os=" + archive + "\n")
		saveImportcfg(saved, importcfg)
		if got := readImportcfg(saved); !bytes.Equal(got, importcfg) {
			t.Fatalf("read %q, want %q", got, importcfg)
		}
		if err := damage(saved, archive); err != nil {
			t.Fatal(err)
		}
		if got := readImportcfg(saved); got != nil {
			t.Errorf("%s: read %q", name, got)
		}
	}
}

func TestHasOnlyTypes(t *testing.T) {
	dir := t.TempDir()
	line := func(name, text string) string {
		path := filepath.Join(dir, name)
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		return "packagefile " + name + "=" + path + "\n"
	}
	archive, types, empty := line("archive", "!<arch>\n__.PKGDEF"), line("types", "i\x02some types"), line("empty", "")
	for importcfg, want := range map[string]bool{archive: false, empty + archive: false, types + types: true} {
		if got := hasOnlyTypes([]byte(importcfg)); got != want {
			t.Errorf("hasOnlyTypes(%q) = %t, want %t", importcfg, got, want)
		}
	}
}
