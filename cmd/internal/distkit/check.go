package distkit

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"os/signal"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	checker "github.com/distkit/dist/internal/check"
	"github.com/distkit/dist/internal/check/jepsen"
	"github.com/distkit/dist/internal/check/oplog"
	"github.com/distkit/dist/internal/check/verdict"
)

const checkHelp = `usage: go tool distkit check [-workload W] [-model M] [-initial V] FILE

Checks a history saved by a test, or a Jepsen history in EDN or JSON, optionally gzipped.
The format is auto-detected. FILE is - for standard input. The first word of the
output is valid, invalid or unknown. An invalid history comes with the operations that
prove it.

  -workload W   register, set, append or queue, for a Jepsen history; one saved by a test
                names its own, which may also be stream or lock
  -model M      the consistency model; defaults to the history's own, or the first of:
                  register: linearizable
                  set:      durable
                  append:   serializable, strict-serializable, repeatable-read,
                            snapshot-isolation, read-committed, read-uncommitted
                  queue:    at-least-once, at-most-once, exactly-once, each also with -ordered
                  stream:   no-gaps, skips-trimmed, skips-superseded
                  lock:     leased, revocable
  -initial V    the value of each register before the first write; defaults to the
                history's own, or nil
  -json         print one JSON object

Jepsen's names work too, such as cas-register, list-append and strong-serializable.

Limits: 2 GiB of uncompressed text, and a gzip ratio of 200; 10 million operations,
each of at most 32 MiB and 4 million values, nested 100 deep. The linearizability check
of a register gives up at about 1 GiB of memory, and the verdict is then unknown.

Examples:

  go tool distkit check history.jsonl.gz
  go tool distkit check -workload append -model snapshot-isolation store/latest/history.edn
  go tool distkit check -workload register -initial 0 history.json

Exit status: 0 for valid, 1 for invalid, 3 for unknown, 130 if interrupted; 2 for usage,
and for a file that is unreadable, damaged, too large or of another workload.
`

// Exit statuses that only distkit check uses.
const (
	exitUnknown     = 3
	exitInterrupted = 130
)

// The names that Jepsen's tools use for workloads and models.
var (
	workloadAliases = map[string]string{
		"cas-register": "register", "linearizable-register": "register", "lin-kv": "register",
		"set-full": "set", "g-set": "set", "list-append": "append", "txn-list-append": "append", "total-queue": "queue",
	}
	modelAliases = map[string]string{
		"cas-register": "linearizable", "register": "linearizable", "set": "durable", "total-queue": "at-least-once",
		"strong-serializable": "strict-serializable", "pl-ss": "strict-serializable", "pl-3": "serializable",
		"pl-2.99": "repeatable-read", "pl-si": "snapshot-isolation", "pl-2": "read-committed", "pl-1": "read-uncommitted",
	}
)

func canonical(name string, aliases map[string]string) string {
	name = strings.NewReplacer("_", "-", " ", "-", ":", "").Replace(strings.ToLower(name))
	return cmp.Or(aliases[name], name)
}

func allModels() (models []string) {
	for _, w := range verdict.Workloads {
		models = append(models, verdict.Models(w)...)
	}
	return models
}

// A checking is one run of distkit check.
type checking struct {
	workload, model string
	initial         *string // nil if not given; "" for the value nil
	asJSON          bool

	file   string
	in     io.Reader
	read   atomic.Int64 // bytes read from in so far
	loaded atomic.Int64 // the number of operations, once all have been read
}

func setupCheck(flags *flag.FlagSet) action {
	c := new(checking)
	flags.StringVar(&c.workload, "workload", "", "")
	flags.StringVar(&c.model, "model", "", "")
	flags.Func("initial", "", func(v string) error {
		if v == "nil" || v == "null" {
			v = ""
		}
		c.initial = new(strings.TrimPrefix(v, ":"))
		return nil
	})
	flags.BoolVar(&c.asJSON, "json", false, "")
	return c.run
}

func (c *checking) run(ctx context.Context, args []string, s streams) error {
	if len(args) == 0 {
		return errors.New("which history? name a file, or - for standard input (go tool distkit help check)")
	}
	if err := noArguments("check", args[1:]); err != nil {
		return err
	}
	c.file, c.workload, c.model = args[0], canonical(c.workload, workloadAliases), canonical(c.model, modelAliases)
	if c.workload != "" {
		if err := c.checkFlags(c.workload); err != nil {
			return err
		}
	}

	// Opening or reading a pipe cannot be canceled, so the work runs in a goroutine that is abandoned
	// if ctx is done.
	var (
		l          *oplog.Log
		conclusion checker.Conclusion
		done       = make(chan error, 1)
	)
	go func() {
		var err error
		l, conclusion, err = c.conclude(ctx, s.in)
		done <- err
	}()
	err := c.await(ctx, done, newFooter(s.err))
	if ctx.Err() != nil {
		c.print(s.out, &oplog.Log{Workload: c.workload, Model: c.model}, checker.Conclusion{Reason: "interrupted"})
		return failed(exitInterrupted)
	}
	if damage, ok := errors.AsType[*oplog.LineError](err); ok {
		fmt.Fprintf(s.err, "%s:%d: %v\n", c.name(), damage.Line, damage.Err)
		return failed(exitTrouble)
	} else if err != nil {
		return err
	}
	if err := c.print(s.out, l, conclusion); err != nil || conclusion.Verdict == checker.Valid {
		return err
	} else if conclusion.Verdict == checker.Invalid {
		return failed(exitFailed)
	}
	return failed(exitUnknown)
}

func (c *checking) name() string {
	if c.file == "-" {
		return "<stdin>"
	}
	return c.file
}

// checkFlags reports flags that do not fit a workload.
func (c *checking) checkFlags(workload string) error {
	switch models := verdict.Models(workload); {
	case models == nil:
		return fmt.Errorf("unknown workload %.40q: want one of %s%s", workload, strings.Join(verdict.Workloads, ", "), didYouMean("", workload, verdict.Workloads))
	case c.model != "" && !slices.Contains(models, c.model):
		return fmt.Errorf("the workload %s has no model %q: want one of %s%s", workload, c.model, strings.Join(models, ", "), didYouMean("", c.model, models))
	case c.initial != nil && workload != "register":
		return fmt.Errorf("-initial is for the workload register, not for %s", workload)
	}
	return nil
}

// await shows progress until the work is done, or ctx ends.
func (c *checking) await(ctx context.Context, done <-chan error, foot *footer) error {
	defer foot.leave()
	suspends := make(chan os.Signal, 1)
	if foot != nil {
		notifySuspend(suspends)
		defer signal.Stop(suspends)
	}
	size := ""
	if info, err := os.Stat(c.file); err == nil && c.file != "-" && info.Size() > 0 {
		size = fmt.Sprintf(" of %.1f", float64(info.Size())/1e6)
	}
	for began, wait := time.Now(), progressFrom; ; wait = progressEvery {
		select {
		case err := <-done:
			return err
		case <-ctx.Done():
			return ctx.Err()
		case <-suspends:
			foot.leave()
			suspend()
		case <-time.After(wait):
			doing := fmt.Sprintf("reading: %.1f%s MB", float64(c.read.Load())/1e6, size)
			if n := c.loaded.Load(); n > 0 {
				doing = fmt.Sprintf("checking %d operations", n)
			}
			foot.show(fmt.Sprintf("dist: %s (%v)", doing, time.Since(began).Truncate(time.Second)))
		}
	}
}

// Read reads from the file, and counts the bytes.
func (c *checking) Read(p []byte) (int, error) {
	n, err := c.in.Read(p)
	c.read.Add(int64(n))
	return n, err
}

func (c *checking) conclude(ctx context.Context, stdin io.Reader) (l *oplog.Log, conclusion checker.Conclusion, err error) {
	if c.in = stdin; c.file != "-" {
		f, err := os.Open(c.file)
		if err != nil {
			return nil, conclusion, err
		}
		defer f.Close()
		c.in = f
	}
	l, ours, err := c.load()
	if err != nil {
		return nil, conclusion, fmt.Errorf("%s: %w", c.name(), err)
	}
	c.loaded.Store(int64(len(l.Ops)))
	conclusion = verdict.Check(ctx, l)
	// A test that observed nothing must fail, and its saved history gets the same verdict. For a Jepsen
	// history, the only question is whether it is linearizable, which it is if any operation succeeded.
	if conclusion.Vacuous && !ours && slices.ContainsFunc(l.Ops, func(o oplog.Op) bool { return o.Outcome == oplog.OK }) {
		conclusion = checker.Conclusion{Verdict: checker.Valid, Checked: fmt.Sprintf("trivially, since nothing was observed: %s (%s)", conclusion.Reason, conclusion.Checked)}
	}
	return l, conclusion, nil
}

// load reads the history in either format, and applies the flags.
func (c *checking) load() (l *oplog.Log, ours bool, err error) {
	text, err := oplog.Unpack(c)
	if err != nil {
		return nil, false, err
	}
	start, err := text.Peek(text.Size())
	switch ours = bytes.Contains(start, []byte(`"`+oplog.FormatName+`"`)); {
	case len(start) == 0 && err != io.EOF:
		return nil, false, err
	case len(start) == 0:
		return nil, false, errors.New("the file is empty")
	case ours:
		l, _, err = oplog.ReadFrom(text)
	case c.workload == "":
		return nil, false, fmt.Errorf("the file does not name its workload: add -workload %s", strings.Join(jepsen.Workloads, "|"))
	case !slices.Contains(jepsen.Workloads, c.workload):
		return nil, false, fmt.Errorf("the file was not saved by a test, and Jepsen's histories of the workload %s cannot be read: see docs/reference/history-format.md", c.workload)
	default:
		l, err = jepsen.Read(text, jepsen.Options{Workload: c.workload, Initial: *cmp.Or(c.initial, new("")), RealTime: c.model == "strict-serializable"})
	}
	switch {
	case err != nil:
		return nil, false, err
	case l.Workload == "history", l.Workload == "custom":
		return nil, false, errors.New("a history from workload.Custom or package history can only be checked by its test, because the model is Go code; go tool distkit report shows it")
	case c.workload != "" && c.workload != l.Workload:
		return nil, false, fmt.Errorf("the history is of the workload %.40q, not %s", l.Workload, c.workload)
	}
	if l.Model = cmp.Or(c.model, l.Model); c.initial != nil {
		l.Initial = l.Symbols.Value(*c.initial)
	}
	return l, ours, cmp.Or(c.checkFlags(l.Workload), verdict.Validate(l))
}

func (c *checking) print(w io.Writer, l *oplog.Log, conclusion checker.Conclusion) error {
	if !c.asJSON {
		_, err := fmt.Fprintln(w, verdict.Explain(l, conclusion))
		return err
	}
	type operation struct {
		Index   int           `json:"index"`
		Line    int32         `json:"line,omitempty"`
		Client  int           `json:"client"`
		Node    string        `json:"node,omitempty"`
		Outcome string        `json:"outcome"`
		Call    time.Duration `json:"call"`
		Return  time.Duration `json:"return"`
		Text    string        `json:"text"`
		Why     string        `json:"why,omitempty"`
	}
	type anomaly struct {
		Name       string      `json:"name"`
		Summary    string      `json:"summary"`
		Count      int         `json:"count"`
		Operations []operation `json:"operations"`
	}
	var anomalies []anomaly
	for _, a := range conclusion.Anomalies {
		var ops []operation
		for i, index := range a.Ops {
			o := &l.Ops[index]
			if ops = append(ops, operation{index, o.Line, o.Client, o.Node, o.Outcome.String(), o.Call, o.Return, l.Describe(o), ""}); i < len(a.Why) {
				ops[i].Why = a.Why[i]
			}
		}
		anomalies = append(anomalies, anomaly{a.Name, a.Summary, a.Count, ops})
	}
	return printJSON(w, struct {
		Verdict   string    `json:"verdict"`
		Workload  string    `json:"workload,omitempty"`
		Model     string    `json:"model,omitempty"`
		Checked   string    `json:"checked,omitempty"`
		Reason    string    `json:"reason,omitempty"`
		Excused   int       `json:"excused,omitempty"`
		Anomalies []anomaly `json:"anomalies,omitempty"`
	}{conclusion.Verdict.String(), l.Workload, verdict.Model(l), conclusion.Checked, conclusion.Reason, conclusion.Excused, anomalies})
}
