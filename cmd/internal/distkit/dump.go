package distkit

import (
	"cmp"
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/distkit/dist/cmd/internal/pprof"
	"github.com/distkit/dist/internal/sys/inspect"
)

const dumpHelp = `usage: go tool distkit dump [flags] [test | package | cluster | program] [node]

Prints the goroutine stacks of running nodes and of their test processes. It works
for nodes of go test, distkit test and distkit up, and does not stop or change
anything. Without arguments it dumps all of your nodes and test processes on this
machine. A node name, such as node-2, can be given on its own.

Nodes of the test binary are queried through their test process. For a program,
distkit dump tries net/http/pprof on each of its ports, and reports an error if none
serves it. There is no fallback: SIGQUIT makes a Go program print its stacks, but also
kills it. A node that is paused, or stopped in a debugger, cannot respond either.

  -profile NAME   take a profile of each process instead: cpu, trace, heap, allocs,
                  block, mutex, threadcreate, goroutine, or a profile that the test's
                  own code has created
  -for D          record the profile for the time D, such as 5s; without it, cpu and
                  trace take 1s, and the others have what is recorded so far
  -o DIR          write one file for each process into DIR, and make DIR if needed;
                  without it, profiles go into the current directory
  -json           print one JSON object

Examples:

  go tool distkit dump
  go tool distkit dump TestLeader node-2
  go tool distkit dump -o stacks ./raft
  go tool distkit dump -profile cpu -for 5s TestLeader && go tool pprof cpu.TestLeader.node-1.pprof
  go tool distkit dump -json | jq -r '.nodes[] | "\(.test) \(.node) \(.error)"'

Exit status: 0; 1 if nothing matching is running, or a process could not be queried;
2 for usage.
`

// A dumped is what could be had of a process. Its JSON form is documented in
// docs/reference/commands.md.
type dumped struct {
	Package string   `json:"package,omitempty"` // of the test binary
	Test    string   `json:"test,omitempty"`    // that has the node
	Cluster string   `json:"cluster,omitempty"`
	Program string   `json:"program,omitempty"` // that it runs; "": the test binary
	Node    string   `json:"node,omitempty"`    // "": the test process itself
	PID     int      `json:"pid,omitempty"`
	Doing   []string `json:"doing,omitempty"`  // where the node is, for people
	Stacks  string   `json:"stacks,omitempty"` // of all goroutines
	File    string   `json:"file,omitempty"`   // that was written
	Error   string   `json:"error,omitempty"`  // why nothing could be had

	record *inspect.Record   // whom to ask; nil: its owner is no test binary
	addr   map[string]string // host:port by the name of a port
	data   []byte            // of a profile
}

// A dumpWish is what is wanted of each.
type dumpWish struct {
	profile string // "": the goroutines
	over    time.Duration
	dir     string
}

func setupDump(flags *flag.FlagSet) action {
	var w dumpWish
	flags.StringVar(&w.profile, "profile", "", "")
	flags.DurationVar(&w.over, "for", 0, "")
	flags.StringVar(&w.dir, "o", "", "")
	asJSON := flags.Bool("json", false, "")
	return func(ctx context.Context, args []string, s streams) error {
		switch {
		case len(args) > 2:
			return noArguments("dump", args[2:])
		case w.over < 0 || w.over > 10*time.Minute:
			return fmt.Errorf("-for=%v: the maximum is 10m (go tool distkit help dump)", w.over)
		case w.over > 0 && w.profile == "":
			return errors.New("-for requires -profile (go tool distkit help dump)")
		case !profileName.MatchString(w.profile):
			return fmt.Errorf("-profile=%q: give the name of a profile, such as cpu (go tool distkit help dump)", w.profile)
		}
		if w.over == 0 && (w.profile == "cpu" || w.profile == "trace") {
			w.over = time.Second
		}
		all, notes, err := running(ctx)
		if err != nil {
			return err
		}
		for _, n := range notes {
			fmt.Fprintf(s.err, "distkit dump: %s\n", n)
		}
		chosen, err := chooseDumped(ctx, all, args)
		if err != nil {
			fmt.Fprintf(s.err, "distkit dump: %v\n", err)
			return failed(exitFailed)
		}
		var wg sync.WaitGroup
		for _, d := range chosen {
			wg.Go(func() { d.take(ctx, w) })
		}
		wg.Wait()
		if ctx.Err() != nil {
			return failed(exitFailed)
		}
		written := make(map[string]bool)
		for _, d := range chosen {
			if err := d.write(w, written); err != nil {
				return err
			}
		}
		if *asJSON {
			if err := printJSON(s.out, map[string][]*dumped{"nodes": chosen}); err != nil {
				return err
			}
		} else if err := printDumped(s.out, chosen); err != nil {
			return fmt.Errorf("print what nodes do: %w", err)
		}
		if slices.ContainsFunc(chosen, func(d *dumped) bool { return d.Error != "" }) {
			return failed(exitFailed)
		}
		return nil
	}
}

// profileName is also a part of a file's name and of a URL.
var profileName = regexp.MustCompile(`^[\w.-]*$`)

// running finds all nodes of this user's that run, and the processes of their tests.
func running(ctx context.Context) (all []*dumped, notes []string, err error) {
	records, notes, err := inspect.Registry.Records()
	if err != nil {
		return nil, nil, fmt.Errorf("look for test binaries: %w", err)
	}
	ctx, cancel := context.WithTimeout(ctx, surveyTime)
	defer cancel()
	answers := make([]*inspect.Answer, len(records))
	errs := make([]error, len(records))
	var wg sync.WaitGroup
	for i, r := range records {
		wg.Go(func() { answers[i], errs[i] = inspect.Ask(ctx, r, inspect.Request{Do: inspect.List}) })
	}
	wg.Wait()
	slices.SortFunc(records, func(a, b inspect.Record) int { return cmp.Or(a.Started.Compare(b.Started), cmp.Compare(a.PID, b.PID)) })
	leased := make(map[string]bool) // clusters
	for i := range records {
		r := &records[i]
		if errs[i] != nil {
			notes = append(notes, fmt.Sprintf("%s: %v", r.Package, errs[i]))
			continue
		}
		all = append(all, &dumped{Package: r.Package, PID: r.PID, record: r})
		for _, t := range answers[i].Tests {
			leased[t.Cluster] = true
			for _, n := range t.Nodes {
				all = append(all, &dumped{Package: r.Package, Test: t.Name, Cluster: t.Cluster, Program: cmp.Or(n.Program, t.Program), Node: n.Name, PID: n.PID, record: r, addr: n.Addr})
			}
		}
	}
	// Clusters that nobody has at the moment.
	v, err := lookAround(ctx)
	if err != nil {
		return nil, nil, err
	}
	defer v.close()
	notes = append(notes, v.notes...)
	for _, c := range v.clusters {
		if leased[c.ID] {
			continue
		}
		for _, n := range c.Nodes {
			d := &dumped{Cluster: c.ID, Program: cmp.Or(n.As, c.Program), Node: n.Name, PID: n.PID, addr: n.Addr}
			if !n.Up {
				d.Error = "it is down: " + cmp.Or(n.Reason, "it starts")
			}
			all = append(all, d)
		}
	}
	return all, notes, nil
}

var nodeName = regexp.MustCompile(`^node-[1-9][0-9]*$`) // where the test names no groups

// chooseDumped finds what the arguments mean. The process of a test goes with it,
// unless it is about one node.
func chooseDumped(ctx context.Context, all []*dumped, args []string) ([]*dumped, error) {
	what, node := "", ""
	switch {
	case len(args) == 2:
		what, node = args[0], args[1]
	case len(args) == 1 && (nodeName.MatchString(args[0]) || slices.ContainsFunc(all, func(d *dumped) bool { return d.Node == args[0] })):
		node = args[0]
	case len(args) == 1:
		what = args[0]
	}
	if len(all) == 0 {
		return nil, errors.New("nothing to dump: no cluster is up, and none of your tests has a cluster (a new cluster takes a moment to appear)")
	}
	fits := func(d *dumped) bool { return true }
	if what != "" {
		wanted, err := packagesOf(ctx, what)
		if err != nil {
			return nil, err
		}
		tests := make(map[int]bool) // test processes of what is wanted
		fits = func(d *dumped) bool {
			if d.Node == "" {
				return tests[d.PID]
			}
			return d.Test == what || strings.HasPrefix(d.Test, what+"/") || d.Cluster == what || d.Program == what || d.Package != "" && wanted(d.Package)
		}
		for _, d := range all {
			if d.record != nil && (d.Node != "" && fits(d) || d.Node == "" && wanted(d.Package)) {
				tests[d.record.PID] = true
			}
		}
	}
	var chosen []*dumped
	for _, d := range all {
		if fits(d) && (node == "" || d.Node == node) {
			chosen = append(chosen, d)
		}
	}
	if len(chosen) > 0 {
		return chosen, nil
	}
	there := dumpNames(all)
	if node != "" && what != "" {
		return nil, fmt.Errorf("no node %q of %s is running; running: %s", node, what, there)
	}
	return nil, fmt.Errorf("no %s is running; running: %s", cmp.Or(what, node), there)
}

// dumpNames are what can be named, for people.
func dumpNames(all []*dumped) string {
	var names []string
	for _, d := range all {
		switch {
		case d.Test != "":
			names = append(names, d.Test+" "+d.Node)
		case d.Node != "":
			names = append(names, d.Cluster+" "+d.Node)
		default:
			names = append(names, d.Package)
		}
	}
	const most = 12
	more := ""
	if len(names) > most {
		more, names = fmt.Sprintf(" and %d more", len(names)-most), names[:most]
	}
	return strings.Join(names, ", ") + more
}

// dumpWords are what completion offers.
func dumpWords() []string {
	all, _, err := running(context.Background())
	if err != nil {
		return nothing()
	}
	words := nothing()
	for _, d := range all {
		words = append(words, d.Test, d.Package, d.Cluster, d.Program, d.Node)
	}
	slices.Sort(words)
	return slices.DeleteFunc(slices.Compact(words), func(w string) bool { return w == "" })
}

// take asks for what is wanted.
func (d *dumped) take(ctx context.Context, w dumpWish) {
	if d.Error != "" {
		return
	}
	if d.Program != "" {
		b, err := pprof.Ask(ctx, d.addr, w.profile, w.over)
		switch {
		case err == nil && w.profile == "":
			d.Stacks = string(b)
		case err == nil:
			d.data = b
		default:
			d.Error = err.Error()
		}
		return
	}
	q := inspect.Request{Do: inspect.Stacks, Test: d.Test, Node: d.Node}
	if w.profile != "" {
		q.Do, q.Profile, q.For = inspect.Profile, w.profile, w.over
	}
	ctx, cancel := context.WithTimeout(ctx, w.over+2*surveyTime)
	defer cancel()
	a, err := inspect.Ask(ctx, *d.record, q)
	switch {
	case err != nil:
		d.Error = err.Error()
	case w.profile != "":
		d.data = a.Data
	case len(a.Data) == 0:
		d.Error = strings.Join(a.Lines, "\n")
	default:
		d.Stacks = string(a.Data)
		for _, line := range a.Lines[min(1, len(a.Lines)):] { // the first names the node
			d.Doing = append(d.Doing, strings.TrimSpace(line))
		}
	}
}

// write puts into a file what belongs there. Two runs of a test have files of
// their own: written are those that there are.
func (d *dumped) write(w dumpWish, written map[string]bool) error {
	if d.Error != "" || w.profile == "" && w.dir == "" {
		return nil
	}
	name, data := w.profile, d.data
	end := ".pprof"
	switch w.profile {
	case "":
		name, data, end = "goroutines", []byte(d.Stacks), ".txt"
		if len(d.Doing) > 0 {
			data = append([]byte(strings.Join(d.Doing, "\n")+"\n\n"), data...)
		}
	case "trace":
		end = ".out"
	}
	for _, part := range []string{cmp.Or(d.Test, d.Cluster, d.Package), cmp.Or(d.Node, "test-process")} {
		name += "." + strings.Map(func(r rune) rune {
			if strings.ContainsRune(`/\:*?"<>| `, r) || r < ' ' {
				return '_'
			}
			return r
		}, part)
	}
	if err := os.MkdirAll(cmp.Or(w.dir, "."), 0o700); err != nil {
		return fmt.Errorf("-o: %w", err)
	}
	if written[name] {
		name += "." + strconv.Itoa(d.PID)
	}
	written[name] = true
	d.File, d.Stacks = filepath.Join(w.dir, name+end), ""
	if err := os.WriteFile(d.File, data, 0o600); err != nil {
		return fmt.Errorf("-o: %w", err)
	}
	return nil
}

// heading names the process.
func (d *dumped) heading() string {
	text := d.Node
	if d.Node == "" {
		text = "test process of " + d.Package
	}
	if d.PID > 0 {
		text += fmt.Sprintf(" (pid %d)", d.PID)
	}
	if d.Test != "" {
		text += fmt.Sprintf(" of %s, %s", d.Test, d.Package)
	}
	if d.Cluster != "" {
		text += ", cluster " + d.Cluster
	}
	if d.Program != "" {
		text += ", runs " + d.Program
	}
	return text
}

func printDumped(w io.Writer, all []*dumped) error {
	var b strings.Builder
	for i, d := range all {
		if d.File != "" {
			fmt.Fprintln(&b, d.File)
			continue
		}
		if i > 0 {
			b.WriteByte('\n')
		}
		fmt.Fprintf(&b, "===== %s\n", d.heading())
		for _, line := range d.Doing {
			fmt.Fprintf(&b, "      %s\n", line)
		}
		switch {
		case d.Error != "":
			fmt.Fprintf(&b, "      error: %s\n", strings.ReplaceAll(d.Error, "\n", "\n      "))
		default:
			fmt.Fprintf(&b, "\n%s\n", strings.TrimRight(d.Stacks, "\n"))
		}
	}
	_, err := io.WriteString(w, b.String())
	return err
}
