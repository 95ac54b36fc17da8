package runner

import (
	"bytes"
	"context"
	"fmt"
	"io/fs"
	"net"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/distkit/dist/internal/cluster/engine/program"
	"github.com/distkit/dist/internal/config"
	"github.com/distkit/dist/internal/sys/nodefiles"
)

// This file saves the trials of a search from running the same init commands again and again.

const (
	maxSnapshotSize = 256 << 20 // bytes
	maxInputSets    = 4         // of one node, since its templates may expand differently in each trial
)

// A snapshotOwner identifies one node across all trials of a run. Other nodes never get its files, which may contain a node
// identity.
type snapshotOwner struct{ root, program, node string }

// A snapshot is a copy of a freshly prepared directory. It is in the engine's root directory, and is removed with it.
type snapshot struct {
	inputs string
	search string // that took it
	path   string // "" while the copy is being made, or if no copy is possible
	users  int    // trials that are making or reading the copy
}

// snapshots holds the snapshots of each node, the oldest first. Its lock also guards their fields.
var snapshots = struct {
	sync.Mutex
	of map[snapshotOwner][]*snapshot
}{of: make(map[snapshotOwner][]*snapshot)}

// prepareFirst prepares the directory of a new node, from a snapshot if it can. A node that is replaced later runs init again,
// since it must be a different node.
func (d *directory) prepareFirst(ctx context.Context, spec program.Spec) error {
	e := d.node.Site.Engine
	inputs := d.inputs(spec)
	if inputs == "" {
		return program.Prepare(ctx, e, spec)
	}
	root, err := e.Root()
	if err != nil {
		return err
	}
	path, take, release := findSnapshot(snapshotOwner{root, spec.Program.Name, d.node.Name}, inputs, d.node.Request.Search)
	defer func() { release(path) }()
	if path != "" {
		p := *spec.Program
		p.Init, p.Files, p.Texts, p.Copy = nil, nil, nil, map[string]string{".": path}
		spec.Program = &p
	}
	began := time.Now()
	err = program.Prepare(ctx, e, spec)
	if err == nil && take && d.inputs(spec) == inputs { // an input may have changed while init ran
		path = takeSnapshot(ctx, d.node.Dir, root, spec.Program, began)
	}
	return err
}

// findSnapshot returns the path of an existing snapshot, or else whether the caller should take one. The caller must call
// release when it is done, with the path of the snapshot if it has taken one.
func findSnapshot(owner snapshotOwner, inputs, search string) (path string, take bool, release func(path string)) {
	snapshots.Lock()
	defer snapshots.Unlock()
	all := snapshots.of[owner]
	i := slices.IndexFunc(all, func(s *snapshot) bool { return s.inputs == inputs })
	if take = i < 0; take {
		if len(all) == maxInputSets {
			old := slices.IndexFunc(all, func(s *snapshot) bool { return s.search != search && s.users == 0 })
			if old < 0 {
				return "", false, func(string) {}
			}
			if all[old].path != "" {
				nodefiles.RemoveAll(all[old].path)
			}
			all = slices.Delete(all, old, old+1)
		}
		i, all = len(all), append(all, &snapshot{inputs: inputs, search: search})
		snapshots.of[owner] = all
	}
	s := all[i]
	s.users++
	return s.path, take, func(path string) {
		snapshots.Lock()
		defer snapshots.Unlock()
		s.users--
		if take {
			s.path = path
		}
	}
}

// inputs returns all inputs to the preparation of the directory, as text. It is "" if the result must not be reused, for
// example if init may talk to another node.
func (d *directory) inputs(spec program.Spec) string {
	p := spec.Program
	if d.wiped || !d.node.Request.Disposable || !d.node.Site.Local() || len(p.Init) == 0 || len(p.After) > 0 {
		return ""
	}
	x, err := p.Expand(spec.View)
	if err != nil {
		return ""
	}
	reusable := true
	relative := func(text string) string {
		text, ok := relativeTo(d.node.Dir, text)
		reusable = reusable && ok && !mentionsOthers(text, spec.View)
		return text
	}
	for _, command := range x.Init {
		for i, word := range command {
			reusable = reusable && !strings.Contains(word, "..")
			command[i] = relative(word)
		}
	}
	for _, texts := range []map[string]string{x.Env, x.Files} {
		for name, text := range texts {
			texts[name] = relative(text)
		}
	}
	if !reusable {
		return ""
	}
	digest, complete, err := spec.InputDigest()
	if err != nil {
		return ""
	}
	search := ""
	if !complete { // another test may have rewritten a file that init reads
		search = d.node.Request.Search
	}
	return fmt.Sprintf("%q", []any{x.Init, x.Env, x.Files, spec.Env, p.Copy, p.User, digest, search})
}

// relativeTo replaces dir with "." in a text. Only dir and the paths within it are the same in each trial, so ok is
// false if the text may name a path beside it, such as dir+".wal" or dir+"/..".
func relativeTo(dir, text string) (_ string, ok bool) {
	parts := strings.Split(text, dir)
	for _, after := range parts[1:] {
		endsName := after == "" || strings.ContainsAny(after[:1], "/\\ \t\r\n\"<>&")
		if !endsName || strings.HasPrefix(after, "/..") {
			return "", false
		}
	}
	return strings.Join(parts, "."), true
}

// mentionsOthers reports whether a text has the host or the port of another node. Later trials may get the same addresses.
func mentionsOthers(text string, v config.View) bool {
	nodes := slices.Clone(v.Nodes)
	for _, g := range v.Groups {
		nodes = append(nodes, g.Nodes...)
	}
	for _, n := range nodes {
		for _, addr := range n.Addr {
			host, port, _ := net.SplitHostPort(addr)
			if n.Name != v.Nodes[v.Index].Name && (strings.Contains(text, port) || strings.Contains(text, host)) {
				return true
			}
		}
	}
	return false
}

// takeSnapshot copies a directory into root. It returns "" if a copy could behave differently, or fails.
func takeSnapshot(ctx context.Context, dir, root string, p *config.Program, began time.Time) string {
	entries, err := nodefiles.List(map[string]string{".": dir})
	// If init has added nothing to the directory, it did its work elsewhere.
	if err != nil || !slices.ContainsFunc(entries, func(e nodefiles.Entry) bool { return isNew(e, p) }) || !isRelocatable(entries, dir, began) {
		return ""
	}
	path, err := os.MkdirTemp(root, "init-")
	if err != nil {
		return ""
	}
	if nodefiles.Copy(ctx, path, entries) != nil {
		nodefiles.RemoveAll(path)
		return ""
	}
	return path
}

// isNew reports whether an entry is a file that cannot have come from the "files" or "copy" settings.
func isNew(e nodefiles.Entry, p *config.Program) bool {
	for name := e.Name; name != "."; name = path.Dir(name) {
		if p.Files[name] != "" || p.Copy[name] != "" {
			return false
		}
	}
	return e.Mode.IsRegular() && p.Copy["."] == ""
}

// isRelocatable reports whether the entries of a directory are small, and a copy in another place is equivalent. A copy
// preserves neither hard links nor modification times.
func isRelocatable(entries []nodefiles.Entry, dir string, began time.Time) bool {
	// The end of the path is the same whether or not symbolic links have been resolved.
	place := []byte(filepath.Join(filepath.Base(filepath.Dir(dir)), filepath.Base(dir)))
	var size int64
	byTime := make(map[int64][]fs.FileInfo)
	for _, e := range entries {
		info, err := os.Lstat(e.Source)
		if err != nil {
			return false
		}
		size += info.Size()
		modified := info.ModTime()
		linked := slices.ContainsFunc(byTime[modified.UnixNano()], func(other fs.FileInfo) bool { return os.SameFile(info, other) })
		byTime[modified.UnixNano()] = append(byTime[modified.UnixNano()], info)
		switch {
		case e.Link != "":
			if !filepath.IsLocal(e.Link) {
				return false
			}
		case size > maxSnapshotSize, info.Mode() != e.Mode, linked, modified.Before(began.Add(-time.Second)), modified.After(time.Now()):
			return false
		case e.Mode.IsRegular():
			data, err := os.ReadFile(e.Source)
			if err != nil || bytes.Contains(data, place) {
				return false
			}
		}
	}
	return true
}
