package distkit

import (
	"bytes"
	"regexp"
	"strings"
	"testing"

	"github.com/distkit/dist/internal/generator"
	"github.com/distkit/dist/requirement"
)

// TestPlan is about what is planned for tests of 3, 13 and 14 nodes, the last of
// which bears 3, on a machine for 12 nodes.
func TestPlan(t *testing.T) {
	dir := t.TempDir()
	pkg := &generator.Package{Path: "m/kv", Dir: dir}
	for _, test := range []requirement.Test{
		{Name: "TestLeader", Requirement: requirement.Requirement{Nodes: 3}},
		{Name: "TestMany", Requirement: requirement.Requirement{Nodes: 13}},
		{Name: "TestFewer", Requirement: requirement.Requirement{Nodes: 14, Min: 3}},
	} {
		pkg.Tests = append(pkg.Tests, generator.Test{Test: test, Package: pkg.Path})
	}
	const machine = `resources.max_nodes_on_machine \(DIST_RESOURCES_MAX_NODES_ON_MACHINE\)`
	for _, test := range []struct {
		name    string
		env     string // NAME=value, in words
		short   bool
		explain bool
		text    []string // patterns of lines; those that begin with ! are not to be there
		json    []string
		warning string
		err     string
	}{
		{name: "nowhere in particular",
			text: []string{`^At most 12 nodes per cluster: ` + machine + `$`, `^Under CI at most 8: ci.max_nodes = 8 \(default\)$`, `^PACKAGE .* DECISION +UNDER CI$`, `!RULE`},
			json: []string{`^  "ci_limit": `, `"source": "` + machine + `"`, `"test": "TestLeader"`, `"rule": "start"`, `"code": "DIST-SIZE-MACHINE"`, `"under_ci": `, `!"ci":`}},
		{name: "in CI, nothing else would be", env: "CI=true GITHUB_ACTIONS=true",
			text: []string{`^At most 8 nodes per cluster: ci.max_nodes = 8 \(default, GitHub Actions detected\)$`, `!(?i)under CI`},
			json: []string{`^  "ci": "GitHub Actions",$`, `!under_ci`, `!ci_limit`}},
		{name: "explained", explain: true, text: []string{
			`^PACKAGE .* RULE +UNDER CI$`,
			`^m/kv +TestMany .* fail: 13 nodes are needed and 12 allowed by ` + machine + ` +too-large +-$`,
			`^\* too-large +the test's minimum size`,
			`^  off +mode is off`}},
		{name: "short", short: true, env: "DIST_CLUSTER_SHORT=skip",
			text: []string{`skip: -short was given, and cluster.short = skip, set by DIST_CLUSTER_SHORT`}},
		{name: "not short", env: "DIST_CLUSTER_SHORT=skip", text: []string{`!skip: `}},
		{name: "a variable of no key", env: "DIST_CLUSTR_MODE=off", warning: "DIST_CLUSTR_MODE overrides no key; did you mean DIST_CLUSTER_MODE?"},
		{name: "a variable of no key in a section", env: "DIST_CLUSTER_MAXNODES=3", err: "DIST_CLUSTER_MAXNODES overrides no key"},
	} {
		t.Run(test.name, func(t *testing.T) {
			for v := range strings.FieldsSeq("CI=false DIST_RESOURCES_MAX_NODES_ON_MACHINE=12 " + test.env) {
				name, value, _ := strings.Cut(v, "=")
				t.Setenv(name, value)
			}
			p, err := makePlan([]*generator.Package{pkg}, test.short)
			if test.err != "" {
				if err == nil || !strings.Contains(err.Error(), test.err) {
					t.Errorf("error %v, want %s", err, test.err)
				}
				return
			}
			if err != nil {
				t.Fatal(err)
			}
			if got := strings.Join(p.warnings, "\n"); got != test.warning {
				t.Errorf("warnings %q, want %q", got, test.warning)
			}
			var text, asJSON bytes.Buffer
			if err := p.print(&text, test.explain); err != nil {
				t.Error(err)
			}
			if err := printJSON(&asJSON, p); err != nil {
				t.Error(err)
			}
			matches(t, text.String(), test.text)
			matches(t, asJSON.String(), test.json)
		})
	}
}

// matches holds a text against patterns of its lines.
func matches(t *testing.T, text string, patterns []string) {
	t.Helper()
	for _, p := range patterns {
		p, not := strings.CutPrefix(p, "!")
		if regexp.MustCompile("(?m)"+p).MatchString(text) == not {
			t.Errorf("%q: found is %v in\n%s", p, not, text)
		}
	}
}
