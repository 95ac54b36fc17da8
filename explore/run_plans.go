package explore

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"unicode"

	"github.com/distkit/dist/internal/fault/faultplan"
	"github.com/distkit/dist/internal/harness"
	"github.com/distkit/dist/internal/search/trial"
)

// Paths in this file are relative to packageDir, as the output shows them.

var planRoot = filepath.Join("testdata", "dist")

// maxName is the longest name that file systems take, in bytes.
const maxName = 255

// planDir returns the directory of a test's plans. A subtest has one within its parent's. Characters
// that some file system or a module's zip file would refuse are escaped, and a name that is too long ends in a hash.
func planDir(test string) string {
	dir := planRoot
	for part := range strings.SplitSeq(test, "/") {
		var b strings.Builder
		for i, r := range part {
			if unicode.IsLetter(r) || unicode.IsDigit(r) || strings.ContainsRune("_-+=,#()", r) || r == '.' && i > 0 && i < len(part)-1 {
				b.WriteRune(r)
			} else {
				fmt.Fprintf(&b, "%%%02X", r)
			}
		}
		name := b.String()
		if len(name) > maxName {
			sum := sha256.Sum256([]byte(part))
			name = fmt.Sprintf("%s~%x", strings.ToValidUTF8(name[:maxName/4], ""), sum[:8])
		}
		dir = filepath.Join(dir, name)
	}
	return dir
}

// planFiles lists the plans in a directory. Any file counts, so that a renamed plan is not silently
// dropped, except hidden files, editors' backups and notes in Markdown.
func planFiles(dir string) (paths []string, err error) {
	entries, err := os.ReadDir(filepath.Join(packageDir, dir))
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	for _, e := range entries {
		if name := e.Name(); !e.IsDir() && name[0] != '.' && !strings.HasSuffix(name, "~") && !strings.HasSuffix(name, ".md") {
			paths = append(paths, filepath.Join(dir, name))
		}
	}
	return paths, err
}

// planName returns the name of a plan's subtest, as package testing spells it.
func planName(path string) string {
	return strings.ReplaceAll(strings.TrimSuffix(filepath.Base(path), ".json"), " ", "_")
}

func readPlan(path string) (faultplan.File, error) {
	file, err := faultplan.Read(os.DirFS(packageDir), filepath.ToSlash(path))
	file.Signature = harness.SavedSignature(file.Signature)
	return file, err
}

// planPath returns the file that a plan is saved in.
func planPath(dir string, p faultplan.Plan) string {
	sum := sha256.Sum256([]byte(p.Key()))
	return filepath.Join(dir, fmt.Sprintf("%x.json", sum[:4]))
}

// savePlan writes a file that is named after its plan, and then removes the one that it replaces, if any.
func savePlan(dir string, file faultplan.File, replaces string) (path string, err error) {
	path = planPath(dir, file.Plan)
	if err := file.Write(filepath.Join(packageDir, path)); err != nil {
		return "", err
	}
	if replaces != "" && replaces != path {
		os.Remove(filepath.Join(packageDir, replaces)) // if it stays, it is one more valid plan
	}
	return path, nil
}

// misfitText explains why a saved plan does not fit the test.
func misfitText(path string, file faultplan.File, f trial.Failure) string {
	line, lines, n := 1, file.StepLines, f.Misfit.Step
	if f.Misfit.Choice > 0 {
		lines, n = file.ChoiceLines, f.Misfit.Choice
	}
	if len(lines) > 0 {
		line = lines[min(n, len(lines))-1]
	}
	return fmt.Sprintf("%s:%d: the plan does not fit the test: %s\nEdit the plan, or delete it and search again with %s=5m.", path, line, f.Text, envExplore)
}
