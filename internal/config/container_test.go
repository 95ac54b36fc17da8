package config

import (
	"encoding/json"
	"maps"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

func TestDockerfile(t *testing.T) {
	root := module(t, map[string]string{"api/Dockerfile": "", FileName: `
[program.My__API-]
dockerfile = "api/Dockerfile"
build_args = { V = "1" }
entrypoint = ["/server", "-name={{.Name}}"]
cpus = 2
ports = { web = 443 }
ready.https = "web"

[program.wide]
like = "My__API-"
context = "."

[program.pulled]
like = "wide2"
image = "redis:8"

[program.wide2]
dockerfile = "api/Dockerfile"
context = "."

[program.replaced]
like = "My__API-"
`})
	t.Setenv("DIST_PROGRAM_REPLACED_IMAGE", "redis:8")
	c, err := Load(root)
	if err != nil {
		t.Fatal(err)
	}
	api, wide := c.Programs["My__API-"], c.Programs["wide"]
	if api.Dockerfile != filepath.Join(root, "api", "Dockerfile") || api.Context != filepath.Join(root, "api") || wide.Context != root {
		t.Errorf("dockerfile %s, contexts %s and %s", api.Dockerfile, api.Context, wide.Context)
	}
	if !regexp.MustCompile(`^localhost/dist-my-api:[0-9a-f]{12}$`).MatchString(api.Image) || !strings.HasPrefix(wide.Image, "localhost/dist-wide:") {
		t.Errorf("images %s and %s", api.Image, wide.Image)
	}
	if wide.BuildArgs["V"] != "1" || api.CPUs != 2 || api.Ready.HTTPS != "web" || api.Ready.Path != "/" {
		t.Errorf("got %+v and %+v", api, wide)
	}
	for _, name := range []string{"pulled", "replaced"} {
		if p := c.Programs[name]; p.Image != "redis:8" || p.Dockerfile != "" || p.Context != "" || p.BuildArgs != nil {
			t.Errorf("%s keeps some of the build that its image replaces: %+v", name, p)
		}
	}
	if slices.ContainsFunc(c.Settings(), func(s Setting) bool { return s.Key == "program.wide.image" }) {
		t.Error("the settings list an image beside dockerfile, which no file may have")
	}
	x, err := api.Expand(trialView(1, api.Ports, false))
	if err != nil || !slices.Equal(x.Entrypoint, []string{"/server", "-name=node-1"}) {
		t.Errorf("Expand = %+v, %v", x, err)
	}
}

func TestMemory(t *testing.T) {
	for text, want := range map[string]int64{
		"512MiB": 512 << 20, "512MB": 512 << 20, "512m": 512 << 20, "512Mi": 512 << 20, "512 M": 512 << 20,
		"1g": 1 << 30, "1.5GiB": 3 << 29, "6144k": 6 << 20, "6291457": 6<<20 + 1,
		"": 0, "5m": 0, "512": 0, "-1g": 0, "1e9": 0, "g": 0, "1gg": 0, "1.2.3g": 0, "9999999999t": 0,
	} {
		var got, again int64
		refused := false
		memoryValue{&got}.parse(text, func(pos, string, string) { refused = true })
		memoryValue{&again}.parse(strings.Trim(memoryValue{&got}.literal(), `"`), func(pos, string, string) {})
		if got != want || again != want || refused != (want == 0) {
			t.Errorf("%q is %d, printed and read again %d, refused: %t; want %d", text, got, again, refused, want)
		}
	}
}

func TestCopy(t *testing.T) {
	root := module(t, map[string]string{"sql/a.sql": "", FileName: `
[program.db]
image = "postgres:17"
copy = { "/init.d/" = "sql/", "./conf/a" = "sql/a.sql" }
`})
	c, err := Load(root)
	if err != nil {
		t.Fatal(err)
	}
	want := map[string]string{"/init.d": filepath.Join(root, "sql"), "conf/a": filepath.Join(root, "sql", "a.sql")}
	if got := c.Programs["db"].Copy; !maps.Equal(got, want) {
		t.Errorf("copy is %v, want %v", got, want)
	}
}

// A cluster that is up is recognized by its program's JSON, so unset keys must not appear there.
func TestUnsetKeysKeepTheShape(t *testing.T) {
	shape, err := json.Marshal(mustLoad(t, "[program.x]\ncommand = ['x']\n").Programs["x"])
	if found := regexp.MustCompile(`Copy|Dockerfile|Context|BuildArgs|Entrypoint|Memory|CPUs|HTTPS`).Find(shape); err != nil || found != nil {
		t.Errorf("found %s in %s, %v", found, shape, err)
	}
}

func TestWrongContainerKeys(t *testing.T) {
	const process, image = "command = ['x']\n", "image = 'x'\n"
	for keys, want := range map[string]string{
		process + `memory = "1g"`:                              `:3:10: program.x.memory is only for containers`,
		process + `cpus = 1`:                                   `program.x.cpus is only for containers`,
		process + `entrypoint = ["x"]`:                         `program.x.entrypoint is only for containers`,
		process + `copy = { "/a" = "go.mod" }`:                 `:3:10: program.x.copy has the absolute destination "/a"`,
		process + `copy = { "../a" = "go.mod" }`:               `is not in the node's directory`,
		process + `copy = { a.txt = "go.mod" }`:                `put a destination that contains a dot in quotes`,
		process + `copy = { "{{.Dir}}/a" = "go.mod" }`:         `a template`,
		process + "[program.x.copy]\na = 'go.mod'\nb = 'no'":   `:5:1: program.x.copy has the source "no", which cannot be read`,
		process + `copy = { "conf/" = "go.mod" }`:              `name the copy itself: "conf/go.mod"`,
		process + `copy = { a = "go.mod", "./a" = "." }`:       `the destination "a" twice`,
		process + "copy.a = 'go.mod'\nfiles.a = 'go.mod'":      `and so has files`,
		image + `memory = 512`:                                 `it must be a size such as`,
		image + `cpus = 0`:                                     `it must be a number from 0.01`,
		image + `entrypoint = ["{{.Nmae}}"]`:                   `unknown field .Nmae`,
		image + `context = "."`:                                `program.x.context is given without dockerfile`,
		image + `dockerfile = "go.mod"`:                        `program.x.dockerfile is given besides`,
		image + "ports = ['a']\nready = {http='a', https='a'}": `ready.https is given besides http`,
		image + `ready.server_name = "a"`:                      `ready.server_name is given without https or grpc`,
		image + `ready.server_name = "a:443"`:                  `is not a host name`,
		image + `ready.server_name = "127.0.0.1"`:              `is not a host name`,
		image + `inputs = ["db/*.sql"]`:                        `is a pattern or a template`,
		image + `inputs = ["${MODE}"]`:                         `is not the name of a variable`,
		image + `ready.cert = "a"`:                             `ready.cert is given without https or grpc`,
		image + `ready.key = "a"`:                              `ready.key is given without cert`,
		image + `ready.https = "a"`:                            `names the port "a", which is not declared`,
		`dockerfile = "no"`:                                    `:2:14: program.x.dockerfile is "no", which cannot be read`,
		`dockerfile = "."`:                                     `which is not a file`,
		"dockerfile = 'go.mod'\ncontext = 'go.mod'":            `which is not a directory`,
		"dockerfile = 'go.mod'\nfailpoints = true":             `failpoints is given besides dockerfile`,
	} {
		if got := messages(t, "[program.x]\n"+keys); len(got) != 1 || !strings.Contains(got[0], want) {
			t.Errorf("%s:\ngot  %q\nwant %s", keys, got, want)
		}
	}
}

// A template of files may be much larger than an argument.
func TestLargeTemplate(t *testing.T) {
	load := func(text string) (*Config, error) {
		return Load(module(t, map[string]string{"t": text, FileName: "[program.x]\ncommand = ['x']\nfiles.f = 't'"}))
	}
	filler := strings.Repeat("x", maxFile-len("{{.Name}}"))
	c, err := load(filler + "{{.Name}}")
	if err != nil {
		t.Fatal(err)
	}
	v := trialView(1, nil, false)
	if x, err := c.Programs["x"].Expand(v); err != nil || x.Files["f"] != filler+"node-1" {
		t.Errorf("the largest template: %v", err)
	}
	v.Nodes[0].Name = "a longer name"
	if _, err := c.Programs["x"].Expand(v); err == nil || !strings.Contains(err.Error(), "use copy") {
		t.Errorf("a result that is too large: %v", err)
	}
	if _, err := load(filler + "{{.Name}}x"); err == nil || !strings.Contains(err.Error(), "more than 8 MiB; use copy") {
		t.Errorf("a template that is too large: %v", err)
	}
}
