package artifacts_test

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/distkit/dist/internal/failure/artifacts"
	"github.com/distkit/dist/internal/text/secret"
)

func TestCopyDirOverwritesSecrets(t *testing.T) {
	secret.Add("made-up-42")
	for text, want := range map[string]string{
		"requirepass made-up-42\nmasterauth made-up-42\n": "requirepass **********\nmasterauth **********\n",
		"\x00\xffmade-up-42\x01":                          "\x00\xff**********\x01",
		"\x00password=a value of the store\xff":           "\x00password=a value of the store\xff", // a guess must not damage data
	} {
		dir := t.TempDir()
		if err := os.WriteFile(filepath.Join(dir, "file"), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		var s artifacts.Store
		s.Of(t.TempDir(), "example.com/p")
		to, err := s.CopyDir("node-1", dir)
		if err != nil {
			t.Fatal(err)
		}
		if got, err := os.ReadFile(filepath.Join(to, "file")); string(got) != want {
			t.Errorf("the copy of %q is %q, %v, want %q", text, got, err, want)
		}
	}
}
