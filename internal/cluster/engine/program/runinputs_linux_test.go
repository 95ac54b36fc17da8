package program

import (
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/distkit/dist/internal/config"
	"github.com/distkit/dist/internal/gobuild"
	"github.com/distkit/dist/internal/sys/inputs"
	"github.com/distkit/dist/internal/testenv/buildtest"
)

func TestRunInputs(t *testing.T) {
	dir := buildtest.Module(t, map[string]string{"db/1.sql": "", "my conf": "", "loop/a": "", "node-1.conf": ""})
	if err := os.Symlink(".", dir+"/loop/self"); err != nil {
		t.Fatal(err)
	}
	for _, test := range []struct {
		p    config.Program
		want string
	}{
		{config.Program{Args: []string{"-c={{.Beside}}/my conf", "{{.Beside}}", "{{.Beside}}/db"}}, "my conf"},
		{config.Program{Env: map[string]string{"A": "{{ .Beside }}/a:{{$.Beside}}/b"}}, "a,b"},
		{config.Program{Init: [][]string{{dir + "/sh", `cat "{{.Beside}}"/db/*.sql >>{{.Beside}}/log`}}}, "db,db/1.sql,sh"},
		{config.Program{Args: []string{"-c={{.Beside}}/{{.Name}}.conf"}}, dir + ",node-1.conf"},
		{config.Program{Init: [][]string{{"cat", "{{.Beside}}/node-{{ .Index }}.conf"}}}, dir + ",node-1.conf"},
		{config.Program{Args: []string{"{{.Beside}}/db/{{.Index}}.sql"}}, "db,db/1.sql"},
		{config.Program{Args: []string{"{{.Beside}}/{{.Name}}/a", "{{.Beside}}/my {{.Name}}"}}, dir + ",loop/a,my conf"},
		{config.Program{Args: []string{"{{.Beside}}/{{if .Index}}a{{else}}b{{end}}.conf"}}, inputs.Unknown},
		{config.Program{Args: []string{"{{.Beside}}/db/$FILE"}}, inputs.Unknown},
		{config.Program{Init: [][]string{{"ls", "{{.Beside}}/{{.Name}}"}}}, inputs.Unknown},
		{config.Program{Inputs: &[]string{dir + "/loop", "$MODE"}}, "$MODE,loop,loop/a,loop/self"},
		{config.Program{Inputs: &[]string{dir + "/typo"}}, inputs.Unknown},
	} {
		list, err := runInputs(&test.p, dir)
		if got := strings.ReplaceAll(strings.Join(list, ","), dir+"/", ""); got != test.want || err != nil {
			t.Errorf("the inputs are %q, %v; want %q", got, err, test.want)
		}
	}
}

// A running cluster fits a test only while Copied is the same.
func TestChangedInputs(t *testing.T) {
	dir := buildtest.Module(t, map[string]string{"schema": ""})
	p := &config.Program{Command: []string{"true", "{{.Beside}}/schema"}, Inputs: &[]string{"$MODE"}}
	first := mustBuild(t, p, gobuild.Options{Dir: dir})
	buildtest.Write(t, dir, map[string]string{"schema": "edited"})
	edited := mustBuild(t, p, gobuild.Options{Dir: dir})
	t.Setenv("MODE", "other")
	if set := mustBuild(t, p, gobuild.Options{Dir: dir}); first.Copied == edited.Copied || edited.Copied == set.Copied {
		t.Errorf("the fingerprints are %s, %s and %s", first.Copied, edited.Copied, set.Copied)
	}
}

func TestCacheInputs(t *testing.T) {
	for p, want := range map[*config.Program]bool{
		{Command: []string{"kv"}}:                        false,
		{Command: []string{"kv"}, Inputs: &[]string{}}:   true,
		{Package: "./kv", Inputs: &[]string{}}:           false,
		{Package: "./kv", Inputs: &[]string{"$GOFLAGS"}}: true,
	} {
		if got := !slices.Contains(CacheInputs(p), inputs.Unknown); got != want {
			t.Errorf("package %q with the inputs %v: cached is %t, want %t", p.Package, p.Inputs, got, want)
		}
	}
}
