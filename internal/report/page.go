package report

import (
	"bufio"
	"crypto/sha256"
	_ "embed"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"html/template"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/distkit/dist/internal/failure/events"
	"github.com/distkit/dist/internal/failure/traffic"
	"github.com/distkit/dist/internal/fault"
	"github.com/distkit/dist/internal/search/replay"
)

var (
	//go:embed assets/page.html
	pageHTML string
	//go:embed assets/story.html
	storyHTML string
	//go:embed assets/page.css
	pageCSS string
	//go:embed assets/model.js
	modelJS string
	//go:embed assets/timeline.js
	timelineJS string
	//go:embed assets/list.js
	listJS string
	//go:embed assets/panel.js
	panelJS string
	//go:embed assets/main.js
	mainJS string

	// Only pages with a history carry these.
	//go:embed assets/history.html
	historyHTML string
	//go:embed assets/history.css
	historyCSS string
	//go:embed assets/charts.js
	chartsJS string
	//go:embed assets/uplot/uPlot.iife.min.js
	uplotJS string
	//go:embed assets/uplot/uPlot.min.css
	uplotCSS string
	//go:embed assets/uplot/LICENSE
	uplotLicence string

	//go:embed assets/sequence.html
	sequenceHTML string
	//go:embed assets/sequence.css
	sequenceCSS string

	//go:embed assets/states.html
	statesHTML string
	//go:embed assets/states.css
	statesCSS string
)

var page = template.Must(template.New("page").Parse(pageHTML + storyHTML + historyHTML + sequenceHTML + statesHTML))

// pageData is what there is of a run for the page's script: events as columns
// and texts as numbers in a table, for runs of hundreds of thousands.
type pageData struct {
	Run     *Run               `json:"run"`
	Dir     string             `json:"dir,omitempty"` // where the run was kept
	Strings []string           `json:"strings"`
	Lanes   []Lane             `json:"lanes"`
	Tests   []pageTest         `json:"tests"`
	Columns map[string][]int   `json:"columns"` // numbers of strings, but for t, dur, lane, peer, test
	More    map[int]pageMore   `json:"more"`    // by event
	Faults  map[int]*pageFault `json:"faults"`  // by event
}

type pageTest struct {
	Test
	Failures []pageFailure `json:"failures"`
	Story    []int         `json:"story,omitempty"` // the events of its steps
}

type pageFailure struct {
	Event       int           `json:"event"`
	At          time.Duration `json:"t"`
	Code        string        `json:"code,omitempty"`
	Text        string        `json:"text,omitempty"`
	First       bool          `json:"first,omitempty"`
	Consequence bool          `json:"consequence,omitempty"`
	Led         []int         `json:"led"`
}

// pageMore are fields that few events have.
type pageMore struct {
	PID    int    `json:"pid,omitempty"`
	Size   int    `json:"size,omitempty"`
	Seed   uint64 `json:"seed,omitempty,string"` // more than a browser can count
	Bytes  int    `json:"bytes,omitempty"`
	File   string `json:"file,omitempty"`
	Nodes  []int  `json:"nodes,omitempty"` // lanes
	Reused bool   `json:"reused,omitempty"`
	In     int    `json:"in,omitempty"`
	Out    int    `json:"out,omitempty"`
	// Cuts are the directed pairs of sets of lanes that are cut from now on; nil where that
	// does not change.
	Cuts *[][2][]int `json:"cuts,omitempty"`
}

// Write writes the page of a run. dir is where the run was kept, for the reader
// to find the rest of it; "" if that is not known. Histories and messages that the run has saved, and
// a trial's plan, are read from dir; one that cannot be read gets a note on the page and is no error.
func Write(w io.Writer, run *Run, dir string) error {
	a := Analyze(run)
	data, err := json.Marshal(columns(run, a, printable(dir))) // escapes <, >, & and what ends lines in scripts
	if err != nil {
		return fmt.Errorf("write report: %w", err)
	}
	script := strings.Join([]string{modelJS, timelineJS, listJS, panelJS, mainJS}, "\n")
	css, histories, sequences := pageCSS, historiesOf(run, a, dir), sequencesOf(run, a)
	diagrams := diagramsOf(run, a, histories, traffic.Load(dir))
	states := stateChartsOf(run, a)
	if len(histories)+len(sequences)+len(diagrams)+len(states) > 0 {
		css += historyCSS + sequenceCSS
	}
	if len(states) > 0 {
		css += statesCSS
	}
	if slices.ContainsFunc(histories, func(h pageHistory) bool { return h.Chart != nil }) {
		css += uplotCSS
		script += "\n/* uPlot\n" + uplotLicence + "\n*/\n" + uplotJS + chartsJS
	}
	out := bufio.NewWriter(w)
	err = page.Execute(out, map[string]any{
		"Title":     title(run, a),
		"Run":       run,
		"Dir":       printable(dir),
		"Stories":   storiesOf(a, replay.Read(dir), diagrams),
		"Gaps":      events.Gaps(run.Events),
		"CSS":       template.CSS(css),
		"Histories": histories,
		"Sequences": sequences,
		"Diagrams":  diagrams,
		"States":    states,
		"Script":    template.JS(script),
		"Data":      template.JS(data),
		// Nothing but these two may run or be fetched, whatever the events say.
		"Policy": fmt.Sprintf("default-src 'none'; script-src '%s'; style-src '%s'; base-uri 'none'; form-action 'none'",
			hash("\n"+script), hash("\n"+css)),
	})
	if err == nil {
		err = out.Flush()
	}
	if err != nil {
		return fmt.Errorf("write report: %w", err)
	}
	return nil
}

func hash(s string) string {
	sum := sha256.Sum256([]byte(s))
	return "sha256-" + base64.StdEncoding.EncodeToString(sum[:])
}

func title(r *Run, a *Analysis) string {
	failed := 0
	for i := range a.Tests {
		if a.Tests[i].Outcome == "failed" {
			failed++
		}
	}
	name := r.Package
	if name == "" {
		name = "a run"
	}
	if failed == 0 {
		return name
	}
	return fmt.Sprintf("%s: %d failed", name, failed)
}

func columns(r *Run, a *Analysis, dir string) *pageData {
	d := &pageData{Run: r, Dir: dir, Lanes: a.Lanes, Strings: []string{""}, More: make(map[int]pageMore), Columns: make(map[string][]int)}
	numbers := map[string]int{"": 0}
	number := func(s string) int {
		n, ok := numbers[s]
		if !ok {
			n = len(d.Strings)
			numbers[s] = n
			d.Strings = append(d.Strings, s)
		}
		return n
	}
	lanes := make(map[Lane]int, len(a.Lanes))
	for i, l := range a.Lanes {
		lanes[l], lanes[Lane{l.Cluster, fault.ClientName}] = i, 0 // the client is the test process
	}
	d.Faults = faultsOf(r.Events, lanes)
	n := len(r.Events)
	cols := []string{"t", "dur", "lane", "peer", "test", "kind", "name", "cluster", "what", "text", "outcome", "error", "reason", "code", "in", "out"}
	for _, c := range cols {
		d.Columns[c] = make([]int, n)
	}
	c := d.Columns
	for i := range r.Events {
		e := &r.Events[i]
		c["t"][i], c["dur"][i] = int(e.At), int(e.Dur)
		c["lane"][i], c["test"][i] = a.lane[i], a.test[i]
		c["peer"][i] = -1
		if e.Peer != "" {
			c["peer"][i] = lanes[Lane{e.Cluster, e.Peer}]
		}
		c["kind"][i], c["name"][i], c["cluster"][i] = number(string(e.Kind)), number(e.Test), number(e.Cluster)
		c["what"][i], c["text"][i], c["outcome"][i] = number(e.What), number(e.Text), number(e.Outcome)
		c["error"][i], c["reason"][i], c["code"][i] = number(e.Error), number(e.Reason), number(e.Code)
		c["in"][i], c["out"][i] = number(e.In), number(e.Out)
		m := pageMore{PID: e.PID, Size: e.Size, Seed: e.Seed, Bytes: e.Bytes, File: e.File, Reused: e.Reused}
		for _, name := range e.Nodes {
			m.Nodes = append(m.Nodes, lanes[Lane{e.Cluster, name}])
		}
		if e.Cuts == nil && e.Pairs != nil { // as older releases wrote it
			e.Cuts = events.Cuts(e.Pairs)
		}
		if e.Cuts != nil {
			cuts := make([][2][]int, 0, len(e.Cuts))
			for _, c := range e.Cuts {
				cuts = append(cuts, [2][]int{lanesOf(lanes, e.Cluster, c[0]), lanesOf(lanes, e.Cluster, c[1])})
			}
			m.Cuts = &cuts
		}
		if m.PID != 0 || m.Size != 0 || m.Seed != 0 || m.Bytes != 0 || m.File != "" || m.Nodes != nil || m.Reused || m.Cuts != nil {
			d.More[i] = m
		}
	}
	d.Tests = []pageTest{}
	for _, t := range a.Tests {
		p := pageTest{Test: t, Failures: []pageFailure{}}
		for _, f := range t.Failures {
			if f.Led == nil {
				f.Led = []int{}
			}
			p.Failures = append(p.Failures, pageFailure{f.Event, f.At, f.Code, f.Text, f.First, f.Consequence, f.Led})
		}
		for _, step := range t.Story.Steps {
			p.Story = append(p.Story, step.Events...)
		}
		d.Tests = append(d.Tests, p)
	}
	return d
}
