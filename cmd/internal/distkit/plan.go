package distkit

import (
	"bytes"
	"cmp"
	"context"
	"flag"
	"fmt"
	"io"
	"os"
	"slices"
	"strconv"
	"strings"
	"text/tabwriter"

	"github.com/distkit/dist/internal/config"
	"github.com/distkit/dist/internal/config/preset"
	"github.com/distkit/dist/internal/directive/needs"
	"github.com/distkit/dist/internal/generator"
	buildprogress "github.com/distkit/dist/internal/text/progress"
	"github.com/distkit/dist/internal/text/secret"
	"github.com/distkit/dist/runtime/manager"
)

const planHelp = `usage: go tool distkit plan [flags] [packages]
       go tool distkit plan -config [-json] [-C dir]

Shows which tests need clusters, what they need, and where the code says so. For
each test it shows what dist would do on this machine, with this configuration.
distkit plan starts no node and writes nothing.

  -json         print one JSON object
  -explain      show which rule decides, and list the rules
  -config       show the effective configuration for this directory instead: each
                key, its value, and the file, variable or default it comes from
  -short        decide as go test -short would
  -tags list    build with these tags, as go test does
  -C dir        change to dir first

Examples:

  go tool distkit plan ./...
  go tool distkit plan -explain ./raft
  go tool distkit plan -config
  DIST_CLUSTER_MAX_NODES=3 go tool distkit plan ./...

Exit status: 0, whatever dist would do; 1 if there are mistakes in the tests, 2 for
usage and environment.
`

// A plan is what dist plan prints. Its JSON form is documented in docs/reference/commands.md.
type plan struct {
	Limit   *limit        `json:"limit,omitempty"`    // the largest cluster that any test may have here
	CI      string        `json:"ci,omitempty"`       // the service that was detected
	CILimit *limit        `json:"ci_limit,omitempty"` // Limit under CI, where it is another and no service was detected
	Tests   []plannedTest `json:"tests"`

	warnings []string // about the configuration
	flat     bool     // no pattern has "...": folders below have not been looked into
}

type limit struct {
	Nodes  int    `json:"nodes"`
	Source string `json:"source"`
}

// A plannedTest is one requirement and the decision about it.
type plannedTest struct {
	Package  string         `json:"package"`
	Test     string         `json:"test"`
	Nodes    int            `json:"nodes"` // 0: as configured
	Min      int            `json:"min,omitempty"`
	Program  string         `json:"program,omitempty"`
	Ports    []string       `json:"ports,omitempty"`
	Groups   []plannedGroup `json:"groups,omitempty"` // where the test names any; Nodes is their sum
	Reuse    bool           `json:"reuse,omitempty"`
	Shared   bool           `json:"shared,omitempty"`
	Optional bool           `json:"optional,omitempty"`
	Timeout  string         `json:"timeout,omitempty"`
	Simulate bool           `json:"simulate,omitempty"`
	Why      string         `json:"why"`
	At       string         `json:"at"` // file:line
	Decision decision       `json:"decision"`

	LateNodes int `json:"late_nodes,omitempty"`

	// UnderCI is what would be decided in CI, where that is something else and no
	// service was detected.
	UnderCI *decision `json:"under_ci,omitempty"`

	words string // of the directive, but for nodes, min and program
}

// A plannedGroup is one kind of node of a test that has several.
type plannedGroup struct {
	Name    string   `json:"name"`
	Nodes   int      `json:"nodes"`
	Min     int      `json:"min,omitempty"`
	Program string   `json:"program,omitempty"`
	Ports   []string `json:"ports,omitempty"`
	Late    bool     `json:"late,omitempty"`

	LateNodes int `json:"late_nodes,omitempty"`
}

type decision struct {
	Action string `json:"action"` // start | reuse | skip | fail
	Rule   string `json:"rule"`   // see manager.Rows
	Nodes  int    `json:"nodes,omitempty"`
	Reason string `json:"reason"`
	Code   string `json:"code,omitempty"` // of the diagnosis
}

func setupPlan(flags *flag.FlagSet) action {
	asJSON := flags.Bool("json", false, "")
	explain := flags.Bool("explain", false, "")
	short := flags.Bool("short", false, "")
	tags := flags.String("tags", "", "")
	settings := flags.Bool("config", false, "")
	dir := flags.String("C", "", "")
	return func(ctx context.Context, args []string, s streams) error {
		if err := chdir(*dir); err != nil {
			return err
		}
		if *settings {
			if err := noArguments("plan", args); err != nil {
				return err
			}
			return showConfig(*asJSON, s)
		}
		return runPlan(ctx, generator.Options{Tags: *tags, Patterns: args}, *short, *asJSON, *explain, s)
	}
}

// showConfig prints the configuration of the package in the current directory.
func showConfig(asJSON bool, s streams) error {
	cfg, err := config.Load("")
	if err != nil {
		return err
	}
	for _, p := range cfg.Programs {
		p.LearnSecrets()
	}
	if asJSON {
		var b bytes.Buffer
		if err := printJSON(&b, cfg); err != nil {
			return err
		}
		if _, err := s.out.Write(secret.MaskFields(b.Bytes(), "value")); err != nil {
			return fmt.Errorf("print the configuration: %w", err)
		}
		return nil
	}
	for _, w := range cfg.Warnings {
		fmt.Fprintf(s.err, "distkit plan: %s\n", w)
	}
	file := cmp.Or(cfg.File, "no distributed.toml: defaults and variables")
	if cfg.CI != "" {
		file += "; " + cfg.CI + " detected: [ci] is in force"
	}
	fmt.Fprintf(s.out, "%s\n\n", file)
	tw := tabwriter.NewWriter(s.out, 0, 0, 2, ' ', 0)
	fmt.Fprintln(tw, "KEY\tVALUE\tFROM")
	for _, k := range cfg.Settings() {
		if isUnsetList(k) {
			k.Value = "(not set)"
		}
		fmt.Fprintf(tw, "%s\t%s\t%s\n", k.Key, secret.Mask(k.Value), k.Source)
	}
	if err := tw.Flush(); err != nil {
		return fmt.Errorf("print the configuration: %w", err)
	}
	return nil
}

func runPlan(ctx context.Context, opts generator.Options, short, asJSON, explain bool, s streams) error {
	opts.Unmatched = func(pattern string) { fmt.Fprintf(s.err, "distkit plan: warning: %q matched no packages\n", pattern) }
	stop := buildprogress.ShowLoading(ctx, "distkit plan", s.err)
	packages, mistakes := generator.Generate(ctx, opts)
	stop()
	p, err := makePlan(packages, short)
	if err != nil {
		return err
	}
	for _, w := range p.warnings {
		fmt.Fprintf(s.err, "distkit plan: %s\n", w)
	}
	if mistakes != nil && len(p.Tests) == 0 {
		return mistakes
	}
	if asJSON {
		err = printJSON(s.out, p)
	} else {
		p.flat = !slices.ContainsFunc(opts.Patterns, func(s string) bool { return strings.Contains(s, "...") })
		if err = p.print(s.out, explain); err != nil {
			err = fmt.Errorf("print the plan: %w", err)
		}
	}
	if err != nil {
		return err
	}
	return mistakes // of the packages that are not in the plan
}

// makePlan decides about each test as its own binary would.
func makePlan(packages []*generator.Package, short bool) (*plan, error) {
	p := &plan{Tests: []plannedTest{}}
	m := manager.New(nil, os.Environ) // to decide, it needs no engine
	lower := func(l, than *limit) *limit {
		if l == nil || than != nil && than.Nodes <= l.Nodes {
			return than
		}
		return l
	}
	for _, pkg := range packages {
		if len(pkg.Tests) == 0 {
			continue
		}
		for _, w := range pkg.Warnings {
			p.warnings = append(p.warnings, w.Error())
		}
		cfg, err := config.Load(pkg.Dir, config.Presets(preset.Names()...))
		if err != nil {
			return nil, err
		}
		decide := func(t generator.Test, cfg *config.Config) decision {
			d := m.Decide(manager.Request{Requirement: t.Requirement, Faults: t.Faults, Disks: t.Disks, Config: cfg, Short: short})
			return decision{string(d.Action), d.Row, d.Nodes, d.Reason, string(d.Code)}
		}
		p.CI = cfg.CI
		inCI := cfg.UnderCI()
		for _, w := range cfg.Warnings {
			if !slices.Contains(p.warnings, w) {
				p.warnings = append(p.warnings, w)
			}
		}
		p.Limit, p.CILimit = lower(largest(cfg), p.Limit), lower(largest(inCI), p.CILimit)
		for _, t := range pkg.Tests {
			pt := planned(t, decide(t, cfg))
			if d := decide(t, inCI); d.Action != pt.Decision.Action || d.Nodes != pt.Decision.Nodes {
				pt.UnderCI = &d
			}
			p.Tests = append(p.Tests, pt)
		}
	}
	if p.CI != "" || p.Limit != nil && p.CILimit != nil && p.CILimit.Nodes == p.Limit.Nodes {
		p.CILimit = nil
	}
	return p, nil
}

func planned(t generator.Test, d decision) plannedTest {
	r := t.Requirement
	pt := plannedTest{
		Package: t.Package, Test: t.Name,
		Nodes: r.Nodes, Min: r.Min, Program: r.Program, Ports: r.Ports, LateNodes: r.LateNodes,
		Reuse: r.Reuse, Shared: r.Shared, Optional: r.Optional, Simulate: r.Simulate || r.SimulateOnly || needs.Embeds(r),
		Why: t.Why, At: t.Pos.Filename + ":" + strconv.Itoa(t.Pos.Line),
		Decision: d,
	}
	if r.Timeout != 0 {
		pt.Timeout = r.Timeout.String()
	}
	var words []string
	for _, g := range r.Groups {
		pt.Groups = append(pt.Groups, plannedGroup{g.Name, g.Nodes, g.Min, g.Program, g.Ports, g.Late, g.LateNodes})
		pt.Nodes += g.Nodes
		words = append(words, fmt.Sprintf("%s: %d", g.Name, g.Nodes))
	}
	r.Nodes, r.Min, r.Program, r.Groups = 0, 0, "", nil
	pt.words = strings.TrimPrefix(strings.Join(words, ", ")+" "+needs.Format(r), " ")
	return pt
}

// print writes the plan for people.
func (p *plan) print(w io.Writer, explain bool) error {
	if len(p.Tests) == 0 {
		text := "no test here needs a cluster"
		if p.flat {
			text += asCalled("; go tool distkit plan ./... includes subdirectories")
		}
		_, err := fmt.Fprintln(w, text)
		return err
	}
	tw := tabwriter.NewWriter(w, 0, 0, 2, ' ', 0)
	row := func(cells ...string) {
		for i, c := range cells {
			if c == "" {
				cells[i] = "-"
			}
		}
		fmt.Fprintln(tw, strings.Join(cells, "\t"))
	}
	head := []string{"PACKAGE", "TEST", "NODES", "MIN", "PROGRAM", "OTHER", "AT", "WHY", "DECISION"}
	otherwise := slices.ContainsFunc(p.Tests, func(t plannedTest) bool { return t.UnderCI != nil })
	if explain {
		head = append(head, "RULE")
	}
	if otherwise {
		head = append(head, "UNDER CI")
	}
	row(head...)
	for _, t := range p.Tests {
		cells := []string{t.Package, t.Test, number(t.Nodes), number(t.Min), t.Program, t.words, t.At, t.Why, t.Decision.Action + ": " + t.Decision.Reason}
		if explain {
			cells = append(cells, t.Decision.Rule)
		}
		switch {
		case t.UnderCI != nil:
			cells = append(cells, t.UnderCI.Action+": "+t.UnderCI.Reason)
		case otherwise:
			cells = append(cells, "")
		}
		row(cells...)
	}
	if err := tw.Flush(); err != nil {
		return err
	}
	if p.Limit != nil {
		fmt.Fprintf(w, "\nAt most %d nodes per cluster: %s\n", p.Limit.Nodes, p.Limit.Source)
	}
	if p.CILimit != nil {
		fmt.Fprintf(w, "Under CI at most %d: %s\n", p.CILimit.Nodes, p.CILimit.Source)
	}
	if explain {
		fmt.Fprintln(w, "\nThe first rule that applies decides:")
		rules := tabwriter.NewWriter(w, 0, 0, 2, ' ', 0)
		for _, r := range manager.Rows {
			applied := slices.ContainsFunc(p.Tests, func(t plannedTest) bool { return t.Decision.Rule == r.Name })
			mark := " "
			if applied {
				mark = "*"
			}
			fmt.Fprintf(rules, "%s %s\t%s\n", mark, r.Name, r.Doc)
		}
		return rules.Flush()
	}
	return nil
}

func number(n int) string {
	if n == 0 {
		return ""
	}
	return strconv.Itoa(n)
}
