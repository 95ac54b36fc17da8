package gobuild

import (
	"errors"
	"testing"

	"github.com/distkit/dist/internal/config"
	"github.com/distkit/dist/internal/failure/blame"
	"github.com/distkit/dist/internal/testenv/buildtest"
	"github.com/distkit/dist/runtime/diagnostics"
)

func TestBlameOfBuild(t *testing.T) {
	b := &Builder{Program: &config.Program{Name: "kv"}, Options: &Options{}}
	for output, want := range map[string]blame.Blame{
		"main.go:3:15: undefined: missing":                                       blame.Build,
		`main.go:3:2: "permission denied" (untyped string constant) is not used`: blame.Build,
		"main.go:3:8: no required module provides package example.com/nowhere":   blame.Build,
		"main.go:3:8: module lookup disabled by GOPROXY=off":                     blame.None,
		"main.go:3:10: fatal error: rocksdb/c.h: No such file or directory":      blame.None,
		"package example.com/kv: build constraints exclude all Go files in /kv":  blame.None,
		"example.com/kv: /go/pkg/tool/compile: signal: killed":                   blame.None,
		"": blame.None,
	} {
		buildtest.WantBlame(t, b.CompileError(Lines([]byte(output)), errors.New("exit status 1")), want)
	}

	buildtest.OwnCache(t)
	p := &config.Program{Name: "kv", Package: "."}
	dir := buildtest.Module(t, map[string]string{"go.mod": "module example.com/kv\n", "main.go": "package main\n\nfunc main() { missing() }\n"})
	_, err := Build(t.Context(), p, Options{Dir: dir})
	buildtest.WantError(t, err, diagnostics.ProgramBuild, "undefined: missing")
	buildtest.WantBlame(t, err, blame.Build)
	_, err = Build(t.Context(), p, Options{Dir: dir, Env: []string{"PATH="}})
	buildtest.WantBlame(t, err, blame.None)
}
