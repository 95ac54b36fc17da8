package config

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/distkit/dist/internal/directive/needs"
	"github.com/distkit/dist/internal/text/spelling"
	"github.com/distkit/dist/requirement"
)

// check applies the rules that concern more than one key, where each of these
// is good by itself: the second message about one mistake misleads.
func (l *loader) check() {
	c := l.config
	if l.good("cluster.") {
		l.checkSizes()
	}
	if l.good("network.") {
		l.checkNetwork()
	}
	if l.good("artifacts.") {
		l.checkArtifacts()
	}
	envs := map[string]string{} // what the variables of a section begin with: the section
	distinct := func(key string) {
		env := envName(key)
		if other, dup := envs[env]; dup {
			l.failKey(key, pos{}, "differs from "+other+" only in case, - or _", "rename one: their variables, "+env+"_…, would be the same")
		}
		envs[env] = key
	}
	for _, name := range slices.Sorted(maps.Keys(c.Programs)) {
		distinct("program." + name)
		if l.good("program." + name + ".") {
			l.checkProgram(c.Programs[name])
		}
	}
	for _, name := range slices.Sorted(maps.Keys(c.Attach)) {
		distinct("attach." + name)
		if c.Programs[name] != nil {
			l.failKey("attach."+name, pos{}, "has the name of a program too", "rename one: program="+name+" would mean both")
		}
		if l.good("attach." + name + ".") {
			l.checkAttach(c.Attach[name])
		}
	}
}

// good tells whether no key with this prefix has been complained of.
func (l *loader) good(prefix string) bool {
	return !slices.ContainsFunc(l.errs, func(e *Error) bool { return strings.HasPrefix(e.Key, prefix) })
}

func (l *loader) checkSizes() {
	c := l.config
	if c.Cluster.DefaultNodes <= c.Cluster.MaxNodes {
		return
	}
	if c.Source("cluster.default_nodes") == sourceDefault {
		c.Cluster.DefaultNodes = c.Cluster.MaxNodes
		return
	}
	l.failKey("cluster.default_nodes", pos{},
		fmt.Sprintf("is %d, more than %s", c.Cluster.DefaultNodes, c.describe("cluster.max_nodes")),
		"lower it, or raise cluster.max_nodes")
}

func (l *loader) checkNetwork() {
	n := l.config.Network
	if n.Range == "" {
		return
	}
	switch {
	case n.Addresses == "ports" && !isPorts(n.Range):
		l.failKey("network.range", pos{}, "is "+quote(n.Range)+", not a range of ports, where "+l.config.describe("network.addresses"),
			`write one such as "20000-21000"`)
	case n.Addresses == "per-node" && isPorts(n.Range):
		l.failKey("network.range", pos{}, "is "+quote(n.Range)+", a range of ports, where "+l.config.describe("network.addresses"),
			`write a CIDR such as "127.77.0.0/16"`)
	}
}

func (l *loader) checkArtifacts() {
	if dir := &l.config.Artifacts.Dir; *dir != "" {
		*dir = l.absolute("artifacts.dir", *dir)
	}
}

func (l *loader) checkProgram(p *Program) {
	prefix := "program." + p.Name + "."
	section := l.config.sources["program."+p.Name].at
	l.checkDockerfile(p, prefix, section)
	switch {
	case p.Dockerfile != "" && !l.good(prefix):
		return
	case p.Image != "" && (p.Package != "" || len(p.Command) > 0):
		l.failKey(prefix+"image", section, "is given besides package or command", "keep one of them")
	case p.Image != "" && p.Failpoints:
		l.failKey(prefix+"failpoints", section, "is given besides "+p.imageKey(), "build the program from its package, or remove it")
	case p.Image != "":
	case p.Package == "" && len(p.Command) == 0:
		l.failKey("program."+p.Name, section, "has no package, command or image",
			`add package = "./cmd/server" for a program to build, command = ["server"] for one that is there, or image = "redis:8" or dockerfile = "Dockerfile" for a container`)
	case p.Package != "" && len(p.Command) > 0:
		l.failKey(prefix+"command", section, "is given besides package", "keep one of the two")
	}
	if len(p.Command) > 0 && strings.Contains(p.Command[0], "{{") {
		l.failKey(prefix+"command", section, "has the executable "+quote(p.Command[0])+", a template", "use templates only in the arguments: all nodes run the same executable")
		return
	}
	// Shells complete the name of a directory with a slash.
	path, version, versioned := strings.Cut(p.Package, "@")
	p.Package = strings.TrimSuffix(path, "/")
	if versioned {
		p.Package += "@" + version
	}
	l.joined(p)
	if len(p.Instrument) > 0 && p.Package == "" {
		l.failKey(prefix+"instrument", section, "is given for a program that dist does not build", "build the program from its package, or add instrument = []")
	}
	if _, set := p.Env["GOFAIL_HTTP"]; set && p.Failpoints {
		l.failKey(prefix+"env", section, "sets GOFAIL_HTTP, and so does failpoints = true", "remove it: each node gets an address of its own, for Node.Failpoint")
	}
	l.distinct(prefix+"ports", section, p.Ports)
	l.checkDerived(p, prefix+"derived_ports", section)
	if p.Reset.Port != "" {
		l.checkPort(prefix+"reset", section, p.Reset.Port, p.Ports)
	}
	if p.Image == "" {
		l.checkOfProcess(p, prefix, section)
	} else if l.config.Source(prefix+"stop.signal") == sourceDefault {
		p.Stop.Signal = "" // the image says which
	}
	templates := slices.Concat(
		l.templates(prefix+"command", p.Command),
		l.templates(prefix+"entrypoint", p.Entrypoint),
		l.templates(prefix+"args", p.Args),
		l.templates(prefix+"reset", p.Reset.Exec),
		l.templates(prefix+"url", []string{p.URL}),
	)
	for _, name := range slices.Sorted(maps.Keys(p.Env)) {
		t := templated{key: prefix + "env", text: p.Env[name]}
		if value := l.config.sources[t.key].value; value != nil && value.member(name) != nil {
			t.at = value.member(name).value
		}
		templates = append(templates, t)
	}
	for i, command := range p.Init {
		for j, text := range command {
			t := templated{key: prefix + "init", text: text}
			if value := l.config.sources[t.key].value; value != nil {
				t.at = value.items[i].items[j]
			}
			templates = append(templates, t)
		}
		if p.Image == "" {
			l.resolve(prefix+"init", command)
		}
	}
	l.checkTemplates(section, p.Ports, false, templates)
	l.readFiles(p, prefix)
	l.checkCopy(p, prefix+"copy")
	l.resolveInputs(p, prefix+"inputs")
	l.checkReady(&p.Ready, prefix, section, p.Ports, false)
	if p.Image == "" { // otherwise the paths are those of the container
		l.resolve(prefix+"command", p.Command)
		l.resolve(prefix+"reset", p.Reset.Exec)
		l.resolve(prefix+"ready.exec", p.Ready.Exec)
	}
}

// checkOfProcess applies what holds where a node is a process of this machine.
func (l *loader) checkOfProcess(p *Program, prefix string, section pos) {
	if p.Numbers != nil {
		l.failKey(prefix+"ports", section, "sets port numbers, which only an image may do",
			"write "+list(p.Ports)+", and give the program the addresses that dist chooses: {{.Listen \"PORT\"}} in args")
	}
	for _, key := range containerKeys {
		if l.config.Source(prefix+key) != sourceDefault {
			l.failKey(prefix+key, section, "is only for containers, and this program is a process", "remove it, or run the program from an image or a dockerfile")
		}
	}
	if files := l.config.sources[prefix+"files"].value; files != nil {
		for _, m := range files.members {
			if strings.HasPrefix(m.name, "/") {
				outside(m, func(at pos, problem, remedy string) { l.failAt(at, prefix+"files", prefix+"files "+problem, remedy) })
			}
		}
	}
}

// readFiles reads the templates of a program's files.
func (l *loader) readFiles(p *Program, prefix string) {
	if len(p.Files) > 0 {
		p.Texts = make(map[string]string, len(p.Files))
	}
	for _, name := range slices.Sorted(maps.Keys(p.Files)) {
		path := l.absolute(prefix+"files", p.Files[name])
		text, err := readAtMost(path, maxFile+1)
		switch {
		case err != nil:
			l.failKey(prefix+"files", pos{}, "has the template "+quote(p.Files[name])+", which cannot be read: "+reason(err), "name a file relative to "+FileName)
			continue
		case len(text) > maxFile:
			l.failKey(prefix+"files", pos{}, fmt.Sprintf("has the template %s of more than %d MiB", quote(p.Files[name]), maxFile>>20), useCopy)
			continue
		}
		p.Texts[name] = string(text)
		if err := tryTemplate(p.Texts[name], p.Ports, false); err != nil {
			before := p.Texts[name][:min(err.offset, len(text))]
			line := strings.Count(before, "\n")
			l.fail(&Error{
				File: p.Files[name], Path: path, Line: line + 1, Column: len(before) - strings.LastIndex(before, "\n"),
				Key: prefix + "files", Problem: "the template " + err.problem, Remedy: err.remedy,
			})
		}
	}
}

// joined warns of several arguments that were written as one: "-dir data -v". What
// has a = before its first space may be right: "-flags=-a -b".
func (l *loader) joined(p *Program) {
	for _, arg := range slices.Concat(p.Command, p.Args) {
		if option, _, more := strings.Cut(arg, " "); more && strings.HasPrefix(arg, "-") && !strings.ContainsAny(option, "='\"") {
			l.config.Warnings = append(l.config.Warnings, "program."+p.Name+" gets "+quote(arg)+" as one argument; if several are meant, write each as a string of its own")
		}
	}
}

func (l *loader) checkAttach(a *Attach) {
	prefix := "attach." + a.Name + "."
	section := l.config.sources["attach."+a.Name].at
	if len(a.Nodes) == 0 {
		l.failKey("attach."+a.Name, section, "has no nodes", `add nodes = [{ client = "host:2379" }], one table for each`)
		return
	}
	l.checkReady(&a.Ready, prefix, section, slices.Sorted(maps.Keys(a.Nodes[0])), true)
	l.resolve(prefix+"ready.exec", a.Ready.Exec)
}

func (l *loader) checkReady(r *Ready, prefix string, section pos, ports []string, attached bool) {
	l.checkTemplates(section, ports, attached, l.templates(prefix+"ready.exec", r.Exec))
	var all, ways []string
	for _, way := range r.ways() {
		all = append(all, way.name)
		if way.set {
			ways = append(ways, way.name)
		}
	}
	if len(ways) > 1 {
		l.failKey(prefix+"ready."+ways[1], section, "is given besides "+strings.Join(slices.Delete(slices.Clone(ways), 1, 2), " and "),
			"keep one of "+strings.Join(all, ", "))
	}
	if r.Path != "" && r.HTTP == "" && r.HTTPS == "" {
		l.failKey(prefix+"ready.path", section, "is given without http", `add http = "PORT", or remove path`)
	}
	if r.Cert != "" { // the files need not exist yet: a test may write them
		r.Cert = l.absolute(prefix+"ready.cert", r.Cert)
		if r.HTTPS == "" && r.GRPC == "" {
			l.failKey(prefix+"ready.cert", section, "is given without https or grpc", `add https = "PORT", or remove cert`)
		}
	}
	if r.ServerName != "" && r.HTTPS == "" && r.GRPC == "" {
		l.failKey(prefix+"ready.server_name", section, "is given without https or grpc", `add https = "PORT", or remove server_name`)
	}
	if r.Key != "" {
		r.Key = l.absolute(prefix+"ready.key", r.Key)
		if r.Cert == "" {
			l.failKey(prefix+"ready.key", section, "is given without cert", `add cert = "FILE", or remove key`)
		}
	}
	if (r.HTTP != "" || r.HTTPS != "") && r.Path == "" {
		r.Path = "/"
	}
	for _, way := range r.ways() {
		if way.port != "" {
			l.checkPort(prefix+"ready."+way.name, section, way.port, ports)
		}
	}
}

// A readyWay is one way to tell that a node is ready.
type readyWay struct {
	name string // its key in the table ready
	set  bool
	port string // the name of the port that it asks, if any
}

// ways lists all ways, whether or not they are set.
func (r *Ready) ways() []readyWay {
	onPort := func(name, port string) readyWay { return readyWay{name, port != "", port} }
	return []readyWay{
		onPort("http", r.HTTP), onPort("https", r.HTTPS), onPort("tcp", r.TCP),
		{name: "log", set: r.Log != ""}, {name: "exec", set: r.Exec != nil},
		onPort("grpc", r.GRPC), onPort("mongodb", r.MongoDB),
	}
}

// readyKeys returns the keys of all ways in a program's section.
func readyKeys() (keys []string) {
	for _, way := range new(Ready).ways() {
		keys = append(keys, "ready."+way.name)
	}
	return keys
}

func (l *loader) checkPort(key string, section pos, name string, ports []string) {
	if slices.Contains(ports, name) {
		return
	}
	problem, remedy := unknownPort(name, ports)
	l.failKey(key, section, problem, remedy)
}

func unknownPort(name string, ports []string) (problem, remedy string) {
	remedy = `add it to ports`
	if len(ports) > 0 {
		remedy = spelling.DidYouMean(name, ports) + "ports has " + strings.Join(ports, ", ")
	}
	return "names the port " + quote(name) + ", which is not declared", remedy
}

func (l *loader) distinct(key string, section pos, names []string) {
	for i, name := range names {
		if slices.Contains(names[:i], name) {
			l.failKey(key, section, "has "+quote(name)+" twice", "remove one")
			return
		}
	}
}

// MisspeltGroups returns what is probably wrong with the keys after of the programs that the
// tests run. Groups that a test does not have are passed over, and so is a misspelt one: it
// is told if no test has such a group and the name is near to one that there is. Other tests
// may have it all the same, so that this is no reason to stop.
func (c *Config) MisspeltGroups(tests []requirement.Requirement) Errors {
	var run []string
	groups := slices.Sorted(maps.Keys(c.Programs)) // by default they have their programs' names
	for _, t := range tests {
		run = append(run, needs.Programs(t)...)
		for _, g := range t.Groups {
			groups = append(groups, g.Name)
		}
	}
	l := &loader{config: c}
	for _, name := range slices.Sorted(maps.Keys(c.Programs)) {
		for _, group := range c.Programs[name].After {
			if !slices.Contains(run, name) || slices.Contains(groups, group) {
				continue
			}
			if near := spelling.DidYouMean(group, groups); near != "" {
				l.failKey("program."+name+".after", pos{}, "names the group "+quote(group)+", which no test has",
					near+"as it is, "+name+" does not wait for it")
			}
		}
	}
	return l.errs
}
