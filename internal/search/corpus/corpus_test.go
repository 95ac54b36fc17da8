package corpus

import (
	"bytes"
	"errors"
	"os"
	"os/exec"
	"slices"
	"strings"
	"testing"

	"github.com/distkit/dist/internal/search/faultplan"
)

func TestDirOfLongNames(t *testing.T) {
	long := "TestX/" + strings.Repeat("{ä:1}", 60)
	a, b := Dir(long+"a"), Dir(long+"b")
	if a == b || len(a) > maxName {
		t.Errorf("the directories are %s and %s", a, b)
	}
}

func plan(steps, tries int) faultplan.File {
	kill := faultplan.Step{Kind: "kill", Nodes: []faultplan.Target{"all"}}
	return faultplan.File{Plan: faultplan.Plan{Seed: 1, Steps: slices.Repeat([]faultplan.Step{kill}, steps)}, Tries: tries, Failure: "lost"}
}

// saved returns a new corpus with one plan, which a user has then edited.
func saved(t *testing.T, old, new string) (Corpus, *Entry) {
	c := Corpus{Base: t.TempDir(), Dir: Dir("TestX")}
	e, err := c.Add(plan(3, 20))
	if err == nil {
		err = os.WriteFile(c.abs(e.Path), bytes.Replace(e.Format(), []byte(old), []byte(new), 1), 0o600)
	}
	if err != nil {
		t.Fatal(err)
	}
	return c, e
}

func TestAddOverwritesNothing(t *testing.T) {
	c, first := saved(t, "{", `{"known": "why",`)
	if second, err := c.Add(plan(3, 20)); err != nil || second.Path == first.Path || c.read(first.Path).Known != "why" {
		t.Errorf("added %+v, %v", second, err)
	}
}

func TestUpdateKeepsEdits(t *testing.T) {
	for _, test := range []struct{ old, new, inPlan, inBackup string }{
		{"", "", `"tries": 3`, ""},
		{"{", `{"known": "why",`, `"known": "why"`, ""},
		{"lost", "see the tracker", "see the tracker", "see the tracker"},
		{`"tries": 20`, `"tries": 99`, `"tries": 99`, `"tries": 99`},
		{"kill", "pause", `"tries": 3`, "pause"},
	} {
		c, e := saved(t, test.old, test.new)
		backup, err1 := c.Update(e, plan(2, 13))
		second, err2 := c.Update(e, plan(1, 3))
		all, err3 := c.List()
		if err := errors.Join(err1, err2, err3); err != nil || len(all) != 1 || second != "" {
			t.Fatalf("%s: %d plans, the second backup is %q, %v", test.new, len(all), second, err)
		}
		if text := string(all[0].Format()); len(all[0].Steps) != 1 || !strings.Contains(text, test.inPlan) {
			t.Errorf("%s: the plan is\n%s", test.new, text)
		}
		if text, _ := os.ReadFile(c.abs(backup)); (backup == "") != (test.inBackup == "") || !strings.Contains(string(text), test.inBackup) {
			t.Errorf("%s: the backup %q is\n%s", test.new, backup, text)
		}
	}

	c, e := saved(t, "{", `{"known": why,`)
	if _, err := c.Update(e, plan(1, 3)); err == nil || !strings.HasPrefix(err.Error(), e.Path+":1: ") || c.read(e.Path).Err == nil {
		t.Errorf("the update of a malformed file gives %v", err)
	}
}

func TestIgnored(t *testing.T) {
	c, e := saved(t, "", "")
	if err := exec.Command("git", "init", "-q", c.Base).Run(); err != nil {
		t.Skip("no git: ", err)
	}
	ignored := func(rules string) string {
		if err := os.WriteFile(c.abs(".gitignore"), []byte(rules), 0o600); err != nil {
			t.Fatal(err)
		}
		return c.Ignored(e)
	}
	if warning := ignored("/dist/"); warning != "" {
		t.Error(warning)
	}
	for _, rule := range []string{"dist/", "dist", "**/dist/**", "*.json", "testdata/"} {
		_, remedy, warned := strings.Cut(ignored(rule), "below that line: ")
		if still := ignored(rule + "\n" + remedy); !warned || still != "" {
			t.Errorf("%s: warned: %t; after %q: %s", rule, warned, remedy, still)
		}
	}
}
