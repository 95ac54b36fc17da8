package known

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"testing"

	"github.com/distkit/dist/internal/failure/finding"
	"github.com/distkit/dist/internal/search/vary"
)

// stored is what users have committed, with a comment of their own and without a final newline.
const stored = `# ask Ann
[[failure]]
package = 'example.com/shop'
test = 'TestSuite/Tickets'
reason = 'the lock is being rewritten'
signature = 'a check failed: sold twice, in shop.sell'
code = ['t.Fatal("sold twice")']
seed = 72
run = '^TestSuite$/^Tickets$'
skip = 'TestSlow'
shuffle = '3'
without = ['pause']`

var storedFailure = Entry{
	Package: "example.com/shop", Test: "TestSuite/Tickets", Reason: "the lock is being rewritten",
	Signature: "a check failed: sold twice, in shop.sell", Code: []string{`t.Fatal("sold twice")`},
	Seed: 72, Run: "^TestSuite$/^Tickets$", Skip: "TestSlow", Shuffle: "3", Without: []vary.Kind{vary.Pause},
}

func write(t *testing.T, text string) (name string) {
	name = filepath.Join(t.TempDir(), "known failures.toml")
	if err := os.WriteFile(name, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return name
}

func TestAddMasksSecrets(t *testing.T) {
	failure := func(token string) finding.Identity {
		return finding.Identity{
			Signature: finding.Gist("sent Authorization: Bearer " + token + ", and was refused"),
			Code:      []string{`check(t, Config{Password: "` + token + `"})`},
		}
	}
	name, id := write(t, ""), failure("made-up")
	if err := Add(name, []Entry{{Package: "example.com/shop", Signature: id.Signature, Code: id.Code}}); err != nil {
		t.Fatal(err)
	}
	if text, _ := os.ReadFile(name); strings.Contains(string(text), "made-up") {
		t.Errorf("the file has the secret:\n%s", text)
	}
	if got, err := Read(name); err != nil || !got[0].identity().Covers(id) || !got[0].identity().Covers(failure("0815")) {
		t.Errorf("%+v, %v does not cover its failure", got, err)
	}
	if old := (Entry{Signature: "sent Authorization Bearer made-up and was refused"}); !old.identity().Covers(id) {
		t.Errorf("an entry that was saved without masking does not cover %+v", id)
	}
}

func TestAddKeepsWhatIsThere(t *testing.T) {
	added := Entry{Package: "example.com/shop", Test: "Test/it's \"odd\"\n\x1b", Signature: "a panic: x"}
	for form, text := range map[string]string{"plain": stored, "from Windows": "\ufeff" + strings.ReplaceAll(stored, "\n", "\r\n")} {
		name := write(t, text)
		if err := Add(name, []Entry{added}); err != nil {
			t.Fatal(err)
		}
		got, err := Read(name)
		now, _ := os.ReadFile(name)
		if want := []Entry{storedFailure, added}; err != nil || !reflect.DeepEqual(got, want) || !strings.HasPrefix(string(now), text) {
			t.Errorf("%s: got %+v, %v from\n%s", form, got, err, now)
		}
	}
}

func TestAddCreatesTheFile(t *testing.T) {
	name := filepath.Join(t.TempDir(), "known.toml")
	if _, err := Read(name); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("a missing file: %v", err)
	}
	if err := Add(name, []Entry{storedFailure}); err != nil {
		t.Fatal(err)
	}
	if got, err := Read(name); err != nil || !reflect.DeepEqual(got, []Entry{storedFailure}) {
		t.Errorf("got %+v, %v", got, err)
	}
}

func TestBadFilesAreRefused(t *testing.T) {
	for text, want := range map[string]string{
		strings.Replace(stored, "reason", "raeson", 1):       ":5: unknown key failure.raeson",
		strings.Replace(stored, "72", "'72'", 1):             ":8: ",
		"<<<<<<< HEAD\n" + stored:                            ":1: ",
		strings.Replace(stored, "signature", "#", 1):         "entry 1 lacks",
		strings.Replace(stored, "[[failure]]", "[other]", 1): "unknown key other",
	} {
		if _, err := Read(write(t, text)); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q for\n%s", err, want, text)
		}
	}
}

func TestCheckWritableChangesNothing(t *testing.T) {
	dir := t.TempDir()
	if err := CheckWritable(filepath.Join(dir, "known.toml")); err != nil {
		t.Error(err)
	}
	if left, _ := os.ReadDir(dir); len(left) > 0 {
		t.Errorf("it has left %v", left)
	}
	if err := CheckWritable(filepath.Join(dir, "missing", "known.toml")); err == nil || !strings.Contains(err.Error(), "cannot write to") {
		t.Errorf("in a directory that is missing: %v", err)
	}
}
