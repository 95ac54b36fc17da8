package config

import (
	"slices"
	"strings"
	"testing"
)

func TestLike(t *testing.T) {
	c := mustLoad(t, `
[program.old]
like = "kv"
package = "example.com/kv@v1.0.0"
ready = { tcp = "a" }

[program.kv]
command = ["kv"]
args = ["--at={{.Listen \"a\"}}"]
ports = ["a"]
ready = { http = "a", path = "/health" }
env = { A = "1" }
`, "DIST_PROGRAM_KV_ENV={ A = '2' }")
	kv, old := c.Programs["kv"], c.Programs["old"]
	if !slices.Equal(old.Args, kv.Args) || !slices.Equal(old.Ports, kv.Ports) {
		t.Errorf("args %q, ports %q; want those of kv: %q, %q", old.Args, old.Ports, kv.Args, kv.Ports)
	}
	if old.Package != "example.com/kv@v1.0.0" || old.Command != nil {
		t.Errorf("package %q, command %q; want its own package alone", old.Package, old.Command)
	}
	if old.Ready.TCP != "a" || old.Ready.HTTP != "" {
		t.Errorf("ready %+v; want its own alone", old.Ready)
	}
	if old.Env["A"] != "1" || kv.Env["A"] != "2" {
		t.Errorf("A is %s, and %s of kv; a variable for kv is for kv", old.Env["A"], kv.Env["A"])
	}
}

func TestLikeWhat(t *testing.T) {
	const kv = "[program.kv]\ncommand = ['kv']\n[program.old]\ncommand = ['old']\nlike = "
	for like, want := range map[string]string{
		"3":                             `distributed.toml:5:8: program.old.like is the integer 3; it must be the name of another program`,
		"'kw'":                          `distributed.toml:5:8: program.old.like names "kw", which is not another program in this file; did you mean "kv"?`,
		"'old'":                         `distributed.toml:5:8: program.old.like names "old", which is not another program in this file; known are kv`,
		"'kv'\n[program.x]\nlike='old'": `distributed.toml:7:6: program.x.like names "old", which itself sets like; name that one`,
	} {
		if got := messages(t, kv+like); len(got) == 0 || !strings.HasPrefix(got[0], want) {
			t.Errorf("like = %s:\ngot  %q\nwant %s", like, got, want)
		}
	}
}
