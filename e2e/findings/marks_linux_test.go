package findings

import (
	"cmp"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/distkit/dist/internal/testenv"
)

func TestMarkHidesOnlyItsBug(t *testing.T) {
	if !*whole {
		testenv.NeedExtended(t)
	}
	p := newProject(t)
	var all, together []string
	for name, w := range ways {
		name = strings.ReplaceAll(name, " ", "_")
		if *whole || !w.long {
			all = append(all, name)
			if !w.alone {
				together = append(together, name)
			}
		}
	}
	// want checks the result of some subtests of each way.
	want := func(result string, names []string, subtests string, env ...string) {
		t.Helper()
		out := p.test("^TestBugs$/^("+strings.Join(names, "|")+")$/"+subtests, append([]string{"DIST_EXPLORE_SHRINK=0", "DIST_EXPLORE_PARALLEL=1"}, env...)...)
		for _, name := range names {
			own := outputOf(out, "TestBugs/"+name)
			m := finding.FindStringSubmatch(own)
			switch {
			case !strings.Contains(out, "--- "+result+": TestBugs/"+name+" "), (result == "FAIL") != (m != nil):
				t.Errorf("%s with %q: want %s:\n%s", name, env, result, cmp.Or(own, out))
			case m != nil && m[1] != "" && !strings.HasSuffix(m[1], "_test.go"):
				t.Errorf("%s: the failure is headed by %s", name, m[1])
			}
		}
		if t.Failed() {
			t.FailNow()
		}
	}

	if *whole {
		p.buildCopy(p.read("bugs_linux_test.go"), "-race")
	}
	want("FAIL", all, "search", "FINDINGS_BUGS=marked", "DIST_EXPLORE_SHRINK=1ns")
	p.editPlans("TestBugs/*", "{", mark)
	if *whole {
		p.buildCopy(shifted(p.read("bugs_linux_test.go")), "-race", "-trimpath", "-gcflags=-l")
	}
	want("SKIP", all, "", "FINDINGS_BUGS=marked", "FINDINGS_NODE=1", "DIST_SEED=2")
	want("FAIL", all, "", "FINDINGS_BUGS=other")
	want("FAIL", together, "search", "FINDINGS_BUGS=marked other")
}

// finding matches a failure of the system, as opposed to a mistake of the test, and the file that heads it.
var finding = regexp.MustCompile(`explore: (?:found a failure|the saved plan fails).*\n +(\S+\.go)?`)

// outputOf returns what the subtests of one parallel test have printed.
func outputOf(out, test string) (own string) {
	for part := range strings.SplitSeq(out, "\n=== ") {
		if header, text, _ := strings.Cut(part, "\n"); strings.Contains(header, " "+test+"/") {
			own += text + "\n"
		}
	}
	return own
}

// buildCopy makes the project a module whose test binary has TestBugs, with the real testify.
func (p *project) buildCopy(bugs string, flags ...string) {
	p.Helper()
	repository, err := filepath.Abs("../..")
	p.must(err)
	// The module's path lets it import package load.
	mod, sum, err := testenv.Module("github.com/distkit/dist/copy", repository)
	p.must(err)
	testify := regexp.MustCompile(`github.com/stretchr/testify \S+`).FindString(p.read("../../examples/go.mod"))
	p.write("go.mod", string(mod)+"require "+testify+"\n")
	p.write("go.sum", string(sum))
	p.write("bugs_linux_test.go", strings.Replace(bugs, "\tload.Assumed", "\t_ = (*dist.Node).PowerOff\n\tload.Assumed", 1)) // gives the nodes disks
	p.write("testify_test.go", realTestify)
	p.run("go", "mod", "tidy")
	p.run("go", "tool", "distgen")
	p.binary = filepath.Join(p.dir, "findings.test")
	p.run("go", append([]string{"test", "-c", "-o", p.binary}, flags...)...)
}
