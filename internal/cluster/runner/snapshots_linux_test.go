package runner

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"github.com/distkit/dist/internal/cluster/engine/process"
	"github.com/distkit/dist/internal/cluster/engine/program"
	"github.com/distkit/dist/internal/cluster/lease"
	"github.com/distkit/dist/internal/config"
)

func TestSnapshots(t *testing.T) {
	e := process.New()
	t.Cleanup(func() { e.Close() })
	const identity = "umask 077; echo $$ >\"{{.Dir}}/id\""
	for name, test := range map[string]struct {
		script string
		change func(*directory, *config.Program) // before each trial
		reused bool
	}{
		"plain":              {identity, nil, true},
		"its own path":       {identity + "; pwd >where", nil, false},
		"a link that leaves": {identity + "; ln -s /tmp out", nil, false},
		"a hard link":        {identity + "; ln id twin", nil, false},
		"an old file":        {identity + "; touch -t 200101010000 old", nil, false},
		"a pipe":             {identity + "; mkfifo pipe", nil, false},
		"a sibling":          {identity + "; : {{.Dir}}.wal", nil, false},
		"the parent":         {identity + "; : ../shared", nil, false},
		"the cluster":        {identity + "; : {{.Cluster}}", nil, false},
		"another node":       {identity + `; : {{index (.Addrs "sql") 1}}`, nil, false},
		"after":              {identity, func(_ *directory, p *config.Program) { p.After = []string{"primary"} }, false},
		"no trial":           {identity, func(d *directory, _ *config.Program) { d.node.Request.Disposable = false }, false},
		"different nodes":    {identity, func(d *directory, _ *config.Program) { d.node.Name = d.node.Dir }, false},
	} {
		var ids [2][2]string // by trial: at first, and after the node has been replaced
		for trial := range ids {
			d := &directory{node: Node{Name: "db-1", Dir: filepath.Join(t.TempDir(), "db-1"), Request: new(lease.Request)}}
			d.node.Site.Engine, d.node.Request.Disposable = e, true
			p := &config.Program{Name: name, Init: [][]string{{"sh", "-c", test.script}}}
			if test.change != nil {
				test.change(d, p)
			}
			spec := program.Spec{Program: p, Executable: new(program.Executable), View: config.View{Cluster: fmt.Sprint(trial), Nodes: []config.NodeView{
				{Name: "db-1", Dir: d.node.Dir, Addr: map[string]string{"sql": "127.0.0.2:5432"}},
				{Name: "db-2", Addr: map[string]string{"sql": "127.0.0.3:5432"}},
			}}}
			for i, prepare := range []func(context.Context, program.Spec) error{d.prepare, d.wipe} {
				err := prepare(t.Context(), spec)
				id, missing := os.ReadFile(filepath.Join(d.node.Dir, "id"))
				if err := errors.Join(err, missing); err != nil {
					t.Fatalf("%s: %v", name, err)
				}
				ids[trial][i] = string(id)
			}
		}
		if (ids[0][0] == ids[1][0]) != test.reused || ids[1][0] == ids[1][1] {
			t.Errorf("%s: the identities are %q; reuse is wanted: %t", name, ids, test.reused)
		}
	}
}

func TestFailedReplaceGetsNoSnapshot(t *testing.T) {
	e := process.New()
	t.Cleanup(func() { e.Close() })
	d := &directory{node: Node{Name: "db-1", Dir: filepath.Join(t.TempDir(), "db-1"), Request: &lease.Request{}}}
	d.node.Site.Engine, d.node.Request.Disposable = e, true
	spec := program.Spec{
		Program:    &config.Program{Name: "db", Init: [][]string{{"sh", "-c", "echo $$ >id"}}},
		Executable: new(program.Executable),
		View:       config.View{Nodes: []config.NodeView{{Name: "db-1", Dir: d.node.Dir}}},
	}
	identity := func() string {
		err := d.prepare(t.Context(), spec)
		id, missing := os.ReadFile(filepath.Join(d.node.Dir, "id"))
		if err := errors.Join(err, missing); err != nil {
			t.Fatal(err)
		}
		return string(id)
	}
	old := identity()
	ended, cancel := context.WithCancel(t.Context())
	cancel()
	if d.wipe(ended, spec) == nil {
		t.Fatal("wipe has succeeded although its context had ended")
	}
	if identity() == old {
		t.Error("the restart after a failed Replace has the identity of the old node")
	}
}

func TestSnapshotInputs(t *testing.T) {
	e := process.New()
	t.Cleanup(func() { e.Close() })
	beside := t.TempDir()
	schema := filepath.Join(beside, "schema")
	// trial prepares a directory after the schema is written, and returns the identity that init has left in it.
	trial := func(p config.Program, search, text string) string {
		d := &directory{node: Node{Name: "db-1", Dir: filepath.Join(t.TempDir(), "db-1"), Request: new(lease.Request)}}
		d.node.Site.Engine, d.node.Request.Disposable, d.node.Request.Search = e, true, search
		p.Init = append(p.Init, []string{"sh", "-c", "umask 077; echo $$ >id"})
		view := config.View{Beside: beside, Nodes: []config.NodeView{{Name: "db-1", Dir: d.node.Dir}}}
		err := errors.Join(
			os.WriteFile(schema, []byte(text), 0o600),
			d.prepare(t.Context(), program.Spec{Program: &p, Executable: new(program.Executable), View: view}),
		)
		id, missing := os.ReadFile(filepath.Join(d.node.Dir, "id"))
		if err := errors.Join(err, missing); err != nil {
			t.Fatal(err)
		}
		return string(id)
	}
	for _, p := range []config.Program{
		{Name: "copied", Copy: map[string]string{"schema": schema}},
		{Name: "named", Init: [][]string{{"cp", "{{.Beside}}/schema", "."}}},
		{Name: "listed", Inputs: &[]string{beside}},
	} {
		first := trial(p, "A", "one")
		if trial(p, "A", "two") == first {
			t.Errorf("%s: the snapshot has outlived its input", p.Name)
		}
		if trial(p, "A", "one") != first {
			t.Errorf("%s: init has run again for the same contents", p.Name)
		}
		if shared := trial(p, "B", "one") == first; shared != (p.Inputs != nil) {
			t.Errorf("%s: another search gets the snapshot: %t", p.Name, shared)
		}
	}
	for i := range maxInputSets + 1 {
		p, search := config.Program{Name: "many"}, fmt.Sprint(i)
		if first := trial(p, search, ""); trial(p, search, "") != first {
			t.Errorf("search %d gets no snapshot", i)
		}
	}
}
