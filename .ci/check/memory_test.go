package main

import (
	"path/filepath"
	"testing"
)

var appRow = rowOf("slow", "app", `: ./{app,nothing}; eval "${MEANWHILE-}"`, `inputs = ["@lib"]`, `tools = ["server"]`)

func TestWhatRunsAStepAgain(t *testing.T) {
	const otherGo = `printf '#!/bin/sh\n"%s" "$@" | sed s/go1/go2/\n' "$(command -v go)" >"$HOME/go"; install "$HOME/go" "$HOME/bin"`
	for _, test := range []struct {
		name, script, env string
		args              []string
		again             bool
	}{
		{name: "nothing"},
		{name: "a file of another folder", script: "echo >>other/other.go"},
		{name: "a README", script: "echo >>lib/README.md"},
		{name: "a test of an area", script: "echo >>lib/lib_test.go"},
		{name: "an ignored file", script: "echo >lib/cover.out"},
		{name: "an edit that was undone", script: "echo >>lib/lib.go; git checkout -q ."},
		{name: "another row", script: `printf '[[gate]]\nname = "new"\nrun = "true"\n' >>.ci/steps.toml`},
		{name: "another variable", env: "EDITOR=ed"},
		{name: "CI, which the tier sets", env: "CI=false"},

		{name: "an uncommitted edit", script: "echo >>lib/lib.go", again: true},
		{name: "an edit that keeps size and time", script: `cp -p lib/lib.go "$HOME"; echo package bil >lib/lib.go; touch -r "$HOME/lib.go" lib/lib.go`, again: true},
		{name: "a test that the command names", script: "echo >>app/app_test.go", again: true},
		{name: "a common file", script: "echo >>go.mod", again: true},
		{name: "a new file", script: "mkdir lib/sub; touch 'lib/sub/a b.go'", again: true},
		{name: "new test data", script: "mkdir app/testdata; touch app/testdata/page.md", again: true},
		{name: "a test in the test data of an area", script: "mkdir lib/testdata; touch lib/testdata/x_test.go", again: true},
		{name: "a deleted file", script: "rm lib/lib.go", again: true},
		{name: "a renamed file", script: "git mv lib/lib.go lib/bil.go", again: true},
		{name: "a permission", script: "chmod +x lib/lib.go", again: true},
		{name: "the command", script: "sed -i 's/; eval/;  eval/' .ci/steps.toml", again: true},
		{name: "another Go", script: otherGo, again: true},
		{name: "flags of Go", env: "GOFLAGS=-tags=other", again: true},
		{name: "a listed variable", env: "DIST_CLUSTER_MODE=off", again: true},
		{name: "a new server", script: `install /bin/sh "$HOME/bin/the-server"`, again: true},
		{name: "-strict", args: []string{"-strict"}, again: true},
		{name: "-fresh", args: []string{"-fresh"}, again: true},
		{name: "empty records", script: `truncate -s 0 "$HOME"/.cache/dist-ci/*.record`, again: true},
		{name: "cut records", script: `truncate -s -2 "$HOME"/.cache/dist-ci/*.record`, again: true},
		{name: "altered records", script: `sed -i 's/"CPU": /&1/' "$HOME"/.cache/dist-ci/*.record`, again: true},
		{name: "folders in place of records", script: `for f in "$HOME"/.cache/dist-ci/*.record; do rm "$f"; mkdir "$f"; done`, again: true},
		{name: "old records", script: `touch -d '-31 days' "$HOME"/.cache/dist-ci/*.record`, again: true},
	} {
		t.Run(test.name, func(t *testing.T) {
			f := newFixture(t, appRow)
			f.run(0, "app")
			f.sh(test.script)
			if test.env != "" {
				f.env = append(f.env, test.env)
			}
			if test.again {
				f.run(0, "app", test.args...).has(`^passed .* app`)
			}
			f.run(0, "", filter(test.args, func(arg string) bool { return arg != "-fresh" })...).has(`^remembered .* app`)
		})
	}
}

func TestStepWithoutInputsDependsOnEveryFile(t *testing.T) {
	f := newFixture(t, rowOf("lint", "all", ""))
	f.run(0, "all")
	f.sh("echo >>lib/README.md")
	f.run(0, "all")
	f.sh("git checkout -q .")
	f.run(0, "") // the earlier record is still there
}

func TestLinkStandsForItsTarget(t *testing.T) {
	f := newFixture(t, appRow)
	f.sh("ln -s ../other/other.go lib/link.go")
	f.run(0, "app")
	f.sh("echo >>other/other.go")
	f.run(0, "app")
}

func TestClonesShareRecords(t *testing.T) {
	f := newFixture(t, appRow)
	f.env = append(f.env, "GOWORK=")
	f.sh("printf 'go 1.26\n' >go.work; git add .; git -c user.name=A -c user.email=a@example.com commit -qm second")
	f.run(0, "app")
	clone := filepath.Join(t.TempDir(), "another")
	f.sh("git clone -q . '" + clone + "'")
	f.dir = clone
	f.run(0, "")
}

func TestNoPassIsRecordedIfSomethingChangesMeanwhile(t *testing.T) {
	for _, test := range []struct {
		name, meanwhile, undo string
		status                int
	}{
		{"an edit", "echo >>lib/lib.go", "", exitFailed},
		{"an edit that is undone later", "echo >>lib/lib.go", "git checkout -q .", exitFailed},
		{"an edit that is undone at once", `cp -p lib/lib.go "$tmp"; echo >>lib/lib.go; cp -p "$tmp/lib.go" lib`, "", exitFailed},
		{"a stray file that is not an input", "touch other/stray", "rm other/stray", exitFailed},
		{"a new server", `install /bin/sh "$HOME/bin/the-server"`, `rm "$HOME/bin/the-server"`, 0},
	} {
		t.Run(test.name, func(t *testing.T) {
			f := newFixture(t, appRow)
			f.env = append(f.env, "MEANWHILE="+test.meanwhile)
			f.run(test.status, "app").has(`not recorded: .* changed meanwhile`)
			f.sh(test.undo)
			f.env = append(f.env, "MEANWHILE=")
			f.run(0, "app")
		})
	}
}

func TestFailureIsNotRememberedAndReplacesAPass(t *testing.T) {
	f := newFixture(t, appRow)
	f.run(0, "app")
	f.env = append(f.env, "MEANWHILE=false")
	f.run(exitFailed, "app", "-fresh")
	f.run(exitFailed, "app")
}

func TestSkippedStepIsNotRemembered(t *testing.T) {
	f := newFixture(t, rowOf("slow", "browser", `give_up "no browser"; false`))
	for range 2 {
		f.run(0, "browser").has(`^NOT CHECKED: no browser\n +browser$`, `^skipped .* browser +no browser`, `0 passed, 0 failed, 1 skipped`)
	}
	f.run(exitFailed, "browser", "-strict").has(`allows no unexpected skip`)
}

func TestSkippedTestsOfARememberedStepAreListed(t *testing.T) {
	f := newFixture(t, rowOf("slow", "tests", `printf 'TestC\tno compiler\n' >>"$TALLY_FILE"`, `inputs = ["@lib"]`))
	f.run(0, "tests", "-strict")
	f.run(0, "", "-strict").has(`^skipped as expected: It is optional.\n +tests: TestC$`)
	f.sh("echo >.ci/skips")
	f.run(exitFailed, "tests", "-strict").has(`^NOT CHECKED: no compiler\n +tests: TestC$`)
}

func TestDailyStep(t *testing.T) {
	r := &runner{table: new(table)}
	for _, daily := range []bool{false, true} {
		s := &step{tier: lintTier, daily: daily}
		if changes := r.key(s, &world{date: "2030-01-01"}) != r.key(s, &world{date: "2030-01-02"}); changes != daily {
			t.Errorf("with daily = %t, the date changes the key: %t", daily, changes)
		}
	}

	r.store, r.world = store{t.TempDir()}, new(world)
	s := &step{tier: lintTier, daily: true}
	for v, want := range map[verdict]bool{passed: true, skipped: true, failed: false} {
		if err := r.store.save(r.key(s, r.world), record{Verdict: v}); err != nil {
			t.Fatal(err)
		}
		if last, settled := r.recall(s); settled != want || last.Verdict != v {
			t.Errorf("a daily step that has %s is recalled as %s; it need not run: %t, want %t", v, last.Verdict, settled, want)
		}
	}
}
