package config

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/distkit/dist/requirement"
)

// TestAsPeopleWriteIt covers the mistakes that editors, word processors and habits from other languages introduce into TOML.
// Each message names the place, and the mistake.
func TestAsPeopleWriteIt(t *testing.T) {
	for _, test := range []struct{ name, file, want string }{
		{"Latin-1", "# Gr\xfc\xdfe\n[cluster]", `distributed.toml:1:5: the file is not UTF-8; save it as UTF-8`},
		{"Latin-1 after a BOM", "\xef\xbb\xbf[cluster]\n# \xfc", `distributed.toml:2:3: the file is not UTF-8; save it as UTF-8`},
		{"smart quotes", "[cluster]\nstart_timeout = “45s”", `distributed.toml:2:17: unexpected character U+201C '“'`},
		{"smart quotes in a comment", "[cluster]\nmode = # “auto”", `distributed.toml:2:*`},
		{"no-break space", "[cluster]\n\u00a0 max_nodes = 5", `distributed.toml:2:1: unexpected character U+00A0`},
		{"a control character", "[cluster]\nmode = auto\x10", `distributed.toml:2:8: *`},
		{"False", "[fallback]\nreduce = False", `distributed.toml:2:10: False is not a TOML value; write false, or quote it if it is a string`},
		{"no", "[fallback]\nreduce = no", `distributed.toml:2:10: no is not a TOML value; write false, or quote it if it is a string`},
		{"yes", "[fallback]\nreduce = yes # or no", `distributed.toml:2:10: yes is not a TOML value; write true, or quote it if it is a string`},
		{"no quotes", "[cluster]\nmode = auto", `distributed.toml:2:8: auto is not a TOML value; strings need quotes: "auto"`},
		{"a path without quotes", "[artifacts]\ndir = ~/artifacts", `distributed.toml:2:7: ~/artifacts is not a TOML value; strings need quotes: "~/artifacts"`},
		{"a part of a key", "[cluster]\nnodes = 3", `distributed.toml:2:1: unknown key "nodes" in [cluster]; did you mean "default_nodes" or "max_nodes"?`},
		{"a backslash in a package", "[program.x]\npackage = '.\\server'", `distributed.toml:2:11: program.x.package is ".\\server", which has a backslash; write "./server"`},
	} {
		t.Run(test.name, func(t *testing.T) {
			got := strings.Join(messages(t, test.file), "\n")
			want, begins := strings.CutSuffix(test.want, "*")
			if got != want && !(begins && strings.HasPrefix(got, want) && !strings.Contains(got, "“")) {
				t.Errorf("Load says\n%s\nwant\n%s", got, test.want)
			}
		})
	}
}

func TestHomeInPaths(t *testing.T) {
	t.Setenv("HOME", filepath.FromSlash("/home/gopher"))
	for _, dir := range []string{"~/artifacts", "$HOME/artifacts", "${HOME}/artifacts"} {
		want := filepath.FromSlash("/home/gopher/artifacts")
		if c := mustLoad(t, "[artifacts]\ndir = '"+dir+"'"); c.Artifacts.Dir != want {
			t.Errorf("artifacts.dir = %q is %s, want %s", dir, c.Artifacts.Dir, want)
		}
	}
	c := mustLoad(t, "[program.x]\ncommand = ['~/bin/x']\nreset = ['~/bin/reset']\nready.exec = ['~/bin/ready']", "DIST_ARTIFACTS_DIR=~/a")
	for _, got := range []string{c.Programs["x"].Command[0], c.Programs["x"].Reset.Exec[0], c.Programs["x"].Ready.Exec[0], c.Artifacts.Dir} {
		if !strings.HasPrefix(got, filepath.FromSlash("/home/gopher/")) {
			t.Errorf("%s is not below the home directory", got)
		}
	}
	os.Unsetenv("DIST_ARTIFACTS_DIR")
	for dir, want := range map[string]string{
		"~gopher/a":      `distributed.toml:2:7: artifacts.dir has the path "~gopher/a", but dist does not expand ~gopher; write the whole path, one relative to distributed.toml, or one that begins with ~/`,
		"$ARTIFACTS/a":   `distributed.toml:2:7: artifacts.dir has the path "$ARTIFACTS/a", but dist does not expand $ARTIFACTS; write the whole path, one relative to distributed.toml, or one that begins with ~/`,
		`%USERPROFILE%/`: `distributed.toml:2:7: artifacts.dir has the path "%USERPROFILE%/", but dist does not expand %USERPROFILE%; write the whole path, one relative to distributed.toml, or one that begins with ~/`,
	} {
		if got := strings.Join(messages(t, "[artifacts]\ndir = '"+dir+"'"), "\n"); got != want {
			t.Errorf("artifacts.dir = %q: Load says\n%s\nwant\n%s", dir, got, want)
		}
	}
}

func TestPackageWithSlash(t *testing.T) {
	if got := mustLoad(t, "[program.x]\npackage = './server/'").Programs["x"].Package; got != "./server" {
		t.Errorf(`package = "./server/" is %q`, got)
	}
}

func TestWarnings(t *testing.T) {
	for _, test := range []struct{ file, env, want string }{
		{"", "DIST_MODE=off", "DIST_MODE overrides no key; did you mean DIST_CLUSTER_MODE?"},
		{"", "DIST_SIMULATION=all", "DIST_SIMULATION has no effect; did you mean DIST_SIMULATE?"},
		{"", "DIST_MAX_NODES=3", "DIST_MAX_NODES overrides no key; did you mean DIST_CLUSTER_MAX_NODES or DIST_CI_MAX_NODES?"},
		{"", "DIST_DIR=/usr/share", ""}, // others have one
		{"[program.x]\ncommand = ['x']\nargs = ['-dir data -v']", "", `program.x gets "-dir data -v" as one argument; if several are meant, write each as a string of its own`},
		{"[program.x]\ncommand = ['x', '-c', 'echo -n']\nargs = ['-flags=-a -b', '-e', 'say \"-a b\"']", "", ""},
	} {
		t.Run(test.file+test.env, func(t *testing.T) {
			var env []string
			if test.env != "" {
				env = []string{test.env}
			}
			if got := strings.Join(mustLoad(t, test.file, env...).Warnings, "\n"); got != test.want {
				t.Errorf("warnings %q, want %q", got, test.want)
			}
		})
	}
}

func TestMisspeltGroups(t *testing.T) {
	const file = "[program.pg]\ncommand = ['pg']\n[program.standby]\ncommand = ['pg']\nafter = "
	with := func(groups ...requirement.Group) []requirement.Requirement {
		return []requirement.Requirement{{Groups: groups}}
	}
	standby, primary := requirement.Group{Name: "standby", Program: "standby"}, requirement.Group{Name: "primary", Program: "pg"}
	for _, test := range []struct {
		name, after string
		tests       []requirement.Requirement
		want        string
	}{
		{"right", `["primary"]`, with(primary, standby), ""},
		{"misspelt", `["primary", "pirmary"]`, with(primary, standby),
			`distributed.toml:5:9: program.standby.after names the group "pirmary", which no test has; did you mean "primary"? as it is, standby does not wait for it`},
		{"a program's name", `["stnadby"]`, with(primary, standby),
			`distributed.toml:5:9: program.standby.after names the group "stnadby", which no test has; did you mean "standby"? as it is, standby does not wait for it`},
		{"of another test", `["primary"]`, append(with(standby), with(primary)...), ""},
		{"of a program that no test here has", `["pg"]`, with(standby), ""},
		{"of tests elsewhere", `["primary"]`, with(standby), ""},
		{"of a program that is not run", `["pirmary"]`, with(primary), ""},
	} {
		t.Run(test.name, func(t *testing.T) {
			if got := mustLoad(t, file+test.after).MisspeltGroups(test.tests).Error(); got != test.want {
				t.Errorf("got  %s\nwant %s", got, test.want)
			}
		})
	}
}
