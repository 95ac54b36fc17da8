package lease

import (
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/distkit/dist/internal/cluster/engine/program"
	"github.com/distkit/dist/internal/config"
)

// A Shape is what a running cluster and a request must agree on, besides the build of the programs.
type Shape struct {
	Sizes    map[string]int    // the number of nodes, by group
	Settings map[string]string // as JSON, by the names that a mismatch is reported with
}

// Shape returns the shape of the cluster that is requested.
func (r *Request) Shape() Shape {
	s := Shape{Sizes: make(map[string]int), Settings: make(map[string]string)}
	add := func(prefix string, v any) {
		var fields map[string]json.RawMessage
		b, err := json.Marshal(v)
		if err == nil {
			err = json.Unmarshal(b, &fields)
		}
		if err != nil {
			panic(err) // strings, numbers and lists of them
		}
		for name, value := range fields {
			s.Settings[prefix+strings.ToLower(name)] = string(value)
		}
	}
	for _, g := range r.Groups {
		s.Sizes[g.Name] = g.Nodes
		prefix := ""
		if g.Name != "" {
			prefix = g.Name + "."
		}
		add(prefix, withHashedFiles(g.Program))
	}
	add("network.", map[string]string{"addresses": r.Network.Addresses, "range": r.Network.Range})
	return s
}

// withHashedFiles returns p with hashes in place of the texts of its files, which may have megabytes.
func withHashedFiles(p *config.Program) *config.Program {
	if p == nil || len(p.Texts) == 0 {
		return p
	}
	short := *p
	short.Texts = make(map[string]string, len(p.Texts))
	for name, text := range p.Texts {
		short.Texts[name] = fmt.Sprintf("%x", sha256.Sum256([]byte(text)))
	}
	return &short
}

// Mismatch returns why a cluster with a shape and a BuildID does not fit the request; "" if it does.
// wantBuild is the BuildID of the requested programs, or "" if that is not known yet.
func (r *Request) Mismatch(has Shape, build, wantBuild string) string {
	var reasons []string
	for _, g := range r.Groups {
		size := has.Sizes[g.Name]
		if size == g.Nodes {
			continue
		}
		how := "too small"
		if size > g.Nodes {
			how = "too large"
		}
		if g.Name != "" {
			how = "group " + g.Name + " is " + how
		}
		reasons = append(reasons, fmt.Sprintf("%s: %d nodes, %d asked for", how, size, g.Nodes))
	}
	executables, _, copies := strings.Cut(build, copyMark)
	switch names := differing(has.Settings, r.Shape().Settings); {
	case names != nil:
		reasons = append(reasons, "started from another configuration: "+strings.Join(names, ", "))
	case build == wantBuild || wantBuild == "":
	case copies && strings.HasPrefix(wantBuild, executables+copyMark):
		reasons = append(reasons, "the files listed in `copy`, or other inputs, have changed")
	default:
		reasons = append(reasons, "another build of the program")
	}
	return strings.Join(reasons, "; ")
}

// differing returns the sorted keys whose values differ.
func differing(a, b map[string]string) (keys []string) {
	all := slices.AppendSeq(slices.Collect(maps.Keys(a)), maps.Keys(b))
	slices.Sort(all)
	for _, key := range slices.Compact(all) {
		if a[key] != b[key] {
			keys = append(keys, key)
		}
	}
	return keys
}

// copyMark separates the executables of a BuildID from the files that are copied to the nodes.
const copyMark = " copy:"

// BuildID identifies the builds of a cluster's programs. It skips nil elements.
func BuildID(built []*program.Executable) string {
	var keys []string
	copied := ""
	for _, x := range built {
		if x != nil {
			keys, copied = append(keys, x.Key), copied+x.Copied
		}
	}
	return strings.TrimSuffix(strings.Join(keys, " ")+copyMark+copied, copyMark)
}
