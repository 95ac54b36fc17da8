package config

import (
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"strings"
)

// A View is what the templates of a program see: a cluster, from one of its
// nodes.
type View struct {
	Cluster string     // its id
	Beside  string     // the directory of distributed.toml
	Index   int        // of the node that the template is expanded for
	Nodes   []NodeView // all of its group, by index

	Groups []GroupView // of the cluster; nil if the test names none
	trial  bool        // it does not exist, and has any group that is asked for
}

// A GroupView is what templates see of a group.
type GroupView struct {
	Name  string
	Nodes []NodeView // with Name and Addr only
	URL   string     // of its first node; "" if it has none
}

// A NodeView is what templates see of one node.
type NodeView struct {
	Name   string            // "node-1"
	Dir    string            // for its data, absolute; "" for an attached one
	Listen map[string]string // by port, the host:port that it binds; nil for an attached one
	Addr   map[string]string // by port, the host:port that others dial
}

// An Expanded is what a program's templates say for one node.
type Expanded struct {
	Command []string          // nil if the program has a package
	Args    []string          // what comes after Command, or after the package's executable
	Env     map[string]string // to add to the environment
	Ready   []string          // Ready.Exec
	Reset   []string          // Reset.Exec
	Files   map[string]string // texts by name
	Init    [][]string

	Entrypoint []string // of a container; nil: that of its image
	URL        string
}

// Expand fills in the templates of a program for one node. Load has tried them
// on clusters of one and of three nodes; what they say of another can still
// fail (an index out of range, a result too long), and the error tells which
// key it is: it is an *Error.
func (p *Program) Expand(v View) (*Expanded, error) {
	e := &Expanded{}
	prefix := "program." + p.Name + "."
	for _, list := range []struct {
		key string
		in  []string
		out *[]string
	}{
		{"command", p.Command, &e.Command},
		{"entrypoint", p.Entrypoint, &e.Entrypoint},
		{"args", p.Args, &e.Args},
		{"ready.exec", p.Ready.Exec, &e.Ready},
		{"reset", p.Reset.Exec, &e.Reset},
	} {
		var err error
		if *list.out, err = expandList(prefix+list.key, list.in, &v); err != nil {
			return nil, err
		}
	}
	for _, command := range p.Init {
		x, err := expandList(prefix+"init", command, &v)
		if err != nil {
			return nil, err
		}
		e.Init = append(e.Init, x)
	}
	url, invalid := expand(p.URL, &v, maxExpanded)
	if invalid != nil {
		return nil, expandError(prefix+"url", &v, invalid)
	}
	e.URL = url
	var err error
	if e.Env, err = expandAll(prefix+"env.", p.Env, &v, maxExpanded); err == nil {
		e.Files, err = expandAll(prefix+"files.", p.Texts, &v, maxFile)
	}
	if err != nil {
		return nil, err
	}
	return e, nil
}

func expandAll(prefix string, texts map[string]string, v *View, limit int) (map[string]string, error) {
	if len(texts) == 0 {
		return nil, nil
	}
	all := make(map[string]string, len(texts))
	for _, name := range slices.Sorted(maps.Keys(texts)) {
		text, err := expand(texts[name], v, limit)
		if err == nil && strings.Contains(text, omitted) {
			err = &templateError{problem: "leaves itself out by omit", remedy: "only arguments can be left out"}
		}
		if err != nil {
			return nil, expandError(prefix+name, v, err)
		}
		all[name] = text
	}
	return all, nil
}

// Expand fills in the template of Exec for an attached node.
func (r *Ready) Expand(v View) ([]string, error) { return expandList("ready.exec", r.Exec, &v) }

func expandList(key string, texts []string, v *View) ([]string, error) {
	if texts == nil {
		return nil, nil
	}
	list := make([]string, 0, len(texts))
	for _, text := range texts {
		s, err := expand(text, v, maxExpanded)
		if err != nil {
			return nil, expandError(key, v, err)
		}
		if !strings.Contains(s, omitted) {
			list = append(list, s)
		}
	}
	return list, nil
}

// expand fills in one template.
func expand(text string, v *View, limit int) (string, *templateError) {
	t, err := parseTemplate(text)
	if err != nil {
		return "", err
	}
	return t.expand(v, limit)
}

func expandError(key string, v *View, err *templateError) error {
	node := ""
	if v.Index >= 0 && v.Index < len(v.Nodes) {
		node = ", for " + v.Nodes[v.Index].Name + ","
	}
	return &Error{Key: key, Problem: key + node + " " + err.problem, Remedy: err.remedy}
}

// A templated is a text of the file that is a template.
type templated struct {
	key  string
	text string
	at   *node // where it is in the file; nil if it comes from the environment
}

// templates are the elements of a key that are templates, with their places.
func (l *loader) templates(key string, texts []string) []templated {
	ts := make([]templated, len(texts))
	value := l.config.sources[key].value
	for i, text := range texts {
		ts[i] = templated{key: key, text: text}
		if value != nil && i < len(value.items) {
			ts[i].at = value.items[i]
		}
	}
	return ts
}

// checkTemplates tries templates before anything starts.
func (l *loader) checkTemplates(section pos, ports []string, attached bool, ts []templated) {
	for _, t := range ts {
		if err := tryTemplate(t.text, ports, attached); err != nil {
			l.failTemplate(section, t, err)
		}
	}
}

func (l *loader) failTemplate(section pos, t templated, err *templateError) {
	if t.at == nil || l.config.sources[t.key].env != "" {
		problem := err.problem
		if n := len(t.text); n <= 100 {
			problem = "has " + quote(t.text) + ", which " + problem
		}
		l.failKey(t.key, section, problem, err.remedy)
		return
	}
	l.failAt(t.at.inside(err.offset), t.key, t.key+" "+err.problem, err.remedy)
}

// tryTemplate looks at every branch of a template, then fills it in for each
// node of a cluster of one and of three nodes.
func tryTemplate(text string, ports []string, attached bool) *templateError {
	t, err := parseTemplate(text)
	if err != nil || t.plain() {
		return err
	}
	for _, size := range []int{1, 3} {
		v := trialView(size, ports, attached)
		for v.Index = range v.Nodes {
			if err := t.check(&v); err != nil {
				return err
			}
			if _, err := t.expand(&v, maxFile); err != nil && !err.size {
				return err
			}
		}
	}
	return nil
}

// trialView is a cluster that does not exist.
func trialView(size int, ports []string, attached bool) View {
	v := View{Cluster: "trial", Beside: "/", trial: true}
	for i := range size {
		n := NodeView{Name: fmt.Sprintf("node-%d", i+1), Addr: map[string]string{}}
		for j, port := range ports {
			n.Addr[port] = fmt.Sprintf("127.77.0.%d:%d", i+1, 20000+j)
		}
		if !attached {
			n.Dir, _ = filepath.Abs(n.Name)
			n.Listen = n.Addr
		}
		v.Nodes = append(v.Nodes, n)
	}
	return v
}
