package oplog

import (
	"bufio"
	"bytes"
	"cmp"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"slices"
	"strconv"
	"time"
	"unicode/utf8"
)

// The name and the latest version of the format that docs/reference/history-format.md describes.
const (
	FormatName    = "distkit-history"
	FormatVersion = 3
)

// A header is the first line of a file.
type header struct {
	Format     string          `json:"format"`
	Version    int             `json:"version"`
	Workload   string          `json:"workload"`
	Model      string          `json:"model,omitempty"`
	Initial    json.RawMessage `json:"initial"`
	Operations *int            `json:"operations"`
	Faults     []Fault         `json:"faults,omitempty"`
	Skews      []Fault         `json:"skews,omitempty"`
	TTL        time.Duration   `json:"ttl,omitempty"`
	Liveness   time.Duration   `json:"liveness,omitempty"`
	Anomalies  []Anomaly       `json:"anomalies,omitempty"`
}

// A savedOp is an operation in a file, where it takes one line after the header. WriteTo formats it by hand, which
// is several times faster than encoding/json.
type savedOp struct {
	Client, Call, Return       *int64
	Node, Outcome, Error, Text string
	Final, Doubtful            bool
	Steps                      []savedStep
}

type savedStep struct {
	F                               string
	Key, Value, Old, List, Position json.RawMessage
}

// WriteTo saves a history, with the anomalies that were found in it, as JSON lines. It buffers its output.
func WriteTo(w io.Writer, l *Log, anomalies []Anomaly) error {
	h := header{
		Format: FormatName, Version: l.version(), Workload: l.Workload, Model: l.Model, Initial: l.appendValue(nil, l.Initial),
		Operations: new(len(l.Ops)), Faults: l.Faults, Skews: l.Skews, TTL: l.TTL, Liveness: l.Liveness, Anomalies: anomalies,
	}
	out := bufio.NewWriterSize(w, 64<<10)
	first := json.NewEncoder(out)
	first.SetEscapeHTML(false)
	if err := first.Encode(h); err != nil {
		return err
	}
	var line []byte
	for i := range l.Ops {
		line = l.appendOp(line[:0], &l.Ops[i])
		if _, err := out.Write(line); err != nil {
			return err
		}
	}
	return out.Flush()
}

// version returns the earliest version that can express l, so that older releases can read the file if possible.
func (l *Log) version() int {
	var newest Func
	for i := range l.Ops {
		for _, s := range l.Ops[i].Steps {
			newest = max(newest, s.Func)
		}
	}
	switch {
	case newest >= Publish:
		return 3
	case newest >= Receive:
		return 2
	}
	return 1
}

func (l *Log) appendOp(b []byte, o *Op) []byte {
	b = strconv.AppendInt(append(b, `{"client":`...), int64(o.Client), 10)
	if o.Node != "" {
		b = appendString(append(b, `,"node":`...), o.Node)
	}
	b = appendString(append(b, `,"outcome":`...), o.Outcome.String())
	b = strconv.AppendInt(append(b, `,"call":`...), int64(o.Call), 10)
	b = strconv.AppendInt(append(b, `,"return":`...), int64(o.Return), 10)
	if o.Final {
		b = append(b, `,"final":true`...)
	}
	if o.Doubtful {
		b = append(b, `,"doubtful":true`...)
	}
	for i, s := range o.Steps {
		if b = append(b, ','); i == 0 {
			b = append(b, `"steps":[`...)
		}
		b = appendString(append(b, `{"f":`...), s.Func.String())
		if s.Key != Nil {
			b = l.appendValue(append(b, `,"key":`...), s.Key)
		}
		if s.Func == CAS || s.Func == CASMiss {
			b = l.appendValue(append(b, `,"old":`...), s.Old)
		}
		if s.Func == ReadList {
			b = append(b, `,"list":[`...)
			for j, v := range s.List {
				if j > 0 {
					b = append(b, ',')
				}
				b = l.appendValue(b, v)
			}
			b = append(b, ']')
		} else {
			b = l.appendValue(append(b, `,"value":`...), s.Value)
		}
		if s.Position != 0 {
			b = strconv.AppendUint(append(b, `,"position":`...), s.Position, 10)
		}
		if b = append(b, '}'); i == len(o.Steps)-1 {
			b = append(b, ']')
		}
	}
	if o.Text != "" {
		b = appendString(append(b, `,"text":`...), o.Text)
	}
	if o.Error != "" {
		b = appendString(append(b, `,"error":`...), o.Error)
	}
	return append(b, "}\n"...)
}

func (l *Log) appendValue(b []byte, v Value) []byte {
	switch {
	case v == Nil:
		return append(b, "null"...)
	case v > Nil+maxSymbols:
		return strconv.AppendInt(b, int64(v), 10)
	case !utf8.ValidString(l.Symbols.Text(v)): // as JSON strings, different invalid values would become equal
		return fmt.Appendf(b, `{"hex":"%x"}`, l.Symbols.Text(v))
	}
	return appendString(b, l.Symbols.Text(v))
}

func appendString(b []byte, s string) []byte {
	b = append(b, '"')
	for _, r := range s {
		switch {
		case r == '"', r == '\\':
			b = append(b, '\\', byte(r))
		case r < ' ', r >= 0x7f && r < 0xa0:
			b = fmt.Appendf(b, `\u%04x`, r)
		default:
			b = utf8.AppendRune(b, r)
		}
	}
	return append(b, '"')
}

// ReadFrom reads what WriteTo has written, gzipped or not. A file that is damaged, cut off, too large
// or of a later version is an error: a *LineError, if a line is to blame.
func ReadFrom(r io.Reader) (*Log, []Anomaly, error) {
	text, err := Unpack(r)
	if err != nil {
		return nil, nil, err
	}
	lines := bufio.NewScanner(text)
	lines.Buffer(nil, MaxOpSize)
	lines.Split(scanLongLines())
	l, nodes := new(Log), make(map[string]string)
	var h *header
	n := 0
	for err == nil && lines.Scan() {
		n++
		line := bytes.TrimSpace(lines.Bytes())
		if IsComment(line) {
			continue
		}
		switch err = checkShape(line); {
		case err != nil:
		case h == nil:
			h, err = l.readHeader(line)
		case len(l.Ops) == *h.Operations:
			err = fmt.Errorf("there are more than the %d operations that the first line announces", *h.Operations)
		default:
			if len(l.Ops) == cap(l.Ops) { // grow in a few large steps, but do not trust the header's count for one allocation
				l.Ops = slices.Grow(l.Ops, min(*h.Operations-len(l.Ops), 4*len(l.Ops)+1024))
			}
			err = l.readOp(line, nodes)
		}
	}
	switch {
	case lines.Err() == bufio.ErrTooLong:
		n, err = n+1, fmt.Errorf("the line is longer than the limit of %d MiB", MaxOpSize>>20)
	case lines.Err() != nil:
		err = lines.Err()
	case err != nil:
	case h == nil:
		return nil, nil, errors.New("the file is empty")
	case len(l.Ops) < *h.Operations:
		err = fmt.Errorf("the file is cut off after %d of %d operations", len(l.Ops), *h.Operations)
	default:
		return l, h.Anomalies, nil
	}
	return nil, nil, &LineError{max(n, 1), err}
}

// scanLongLines is like bufio.ScanLines, but takes linear time. ScanLines searches a line from its start again
// after each read.
func scanLongLines() bufio.SplitFunc {
	searched := 0
	return func(data []byte, atEOF bool) (int, []byte, error) {
		if !atEOF && bytes.IndexByte(data[searched:], '\n') < 0 {
			searched = len(data)
			return 0, nil, nil
		}
		searched = 0
		return bufio.ScanLines(data, atEOF)
	}
}

func (l *Log) readHeader(line []byte) (*header, error) {
	var h header
	// Fields of the wrong type are skipped, so the version is known even if other fields have changed.
	err := decode(line, &h)
	switch {
	case h.Format == FormatName && h.Version > FormatVersion:
		return nil, fmt.Errorf("the history has version %d of the format, and this program reads up to version %d: update distkit", h.Version, FormatVersion)
	case err != nil:
		return nil, err
	case h.Format != FormatName || h.Version < 1 || h.Operations == nil || *h.Operations < 0:
		return nil, fmt.Errorf(`not a saved history: the first line needs "format":%q, "version" and "operations"`, FormatName)
	case *h.Operations > MaxOps:
		return nil, fmt.Errorf("%d operations are more than the limit of %d", *h.Operations, MaxOps)
	}
	for _, a := range h.Anomalies {
		if slices.ContainsFunc(a.Ops, func(i int) bool { return i < 0 || i >= *h.Operations }) {
			return nil, fmt.Errorf("the anomaly %.40q refers to an operation that the file does not have", a.Name)
		}
	}
	l.Faults, l.Skews, l.TTL, l.Liveness = h.Faults, h.Skews, h.TTL, h.Liveness
	slices.SortStableFunc(l.Faults, func(a, b Fault) int { return cmp.Compare(a.From, b.From) })
	l.Workload, l.Model = h.Workload, h.Model
	l.Initial, err = l.readValue(h.Initial)
	return &h, err
}

// readOp adds an operation to l. nodes interns the node names.
func (l *Log) readOp(line []byte, nodes map[string]string) error {
	var saved savedOp
	if !saved.scan(line) {
		saved = savedOp{}
		if err := decode(line, &saved); err != nil {
			return err
		}
	}
	outcome := slices.Index([]string{Indeterminate.String(), OK.String(), Failed.String()}, saved.Outcome)
	switch {
	case saved.Client == nil || saved.Call == nil || saved.Return == nil:
		return errors.New(`an operation needs "client", "call" and "return"`)
	case outcome < 0:
		return fmt.Errorf(`the outcome is %.40q: want "ok", "failed" or "indeterminate"`, saved.Outcome)
	case Outcome(outcome) == OK && *saved.Return < *saved.Call:
		return errors.New("the operation returns before its call")
	}
	if nodes[saved.Node] == "" {
		nodes[saved.Node] = saved.Node
	}
	o := Op{
		Client: int(*saved.Client), Node: nodes[saved.Node], Outcome: Outcome(outcome), Final: saved.Final,
		Doubtful: saved.Doubtful && Outcome(outcome) == Failed,
		Call:     time.Duration(*saved.Call), Return: time.Duration(*saved.Return), Text: saved.Text, Error: saved.Error,
	}
	o.Steps = slices.Grow(o.Steps, len(saved.Steps))
	for _, in := range saved.Steps {
		f := slices.Index(funcNames, in.F)
		if f < 0 {
			return fmt.Errorf("a step has the unknown function %.40q", in.F)
		}
		s := Step{Func: Func(f)}
		if s.Func >= Publish && in.Position != nil {
			position, err := strconv.ParseUint(string(in.Position), 10, 64)
			if err != nil {
				return fmt.Errorf("%.40q is not a position: want an unsigned 64-bit integer", in.Position)
			}
			s.Position = position
		}
		var errs [3]error
		s.Key, errs[0] = l.readValue(in.Key)
		switch {
		case s.Func == ReadList && in.List != nil:
			s.List, errs[1] = l.readList(in.List)
		case s.Func == ReadList:
			errs[1] = errors.New(`a read-list step needs "list"`)
		case in.Value == nil:
			errs[1] = fmt.Errorf(`a %s step needs "value"`, s.Func)
		default:
			s.Value, errs[1] = l.readValue(in.Value)
		}
		if s.Func == CAS || s.Func == CASMiss {
			s.Old, errs[2] = l.readValue(in.Old)
		}
		if err := cmp.Or(errs[:]...); err != nil {
			return err
		}
		o.Steps = append(o.Steps, s)
	}
	l.Ops = append(l.Ops, o)
	return nil
}

func (l *Log) readList(raw []byte) (list []Value, err error) {
	var elements []json.RawMessage
	if raw[0] != '[' || bytes.ContainsAny(raw[1:], `"[{`) {
		err = decode(raw, &elements)
	} else if inner := bytes.TrimSpace(raw[1 : len(raw)-1]); len(inner) > 0 { // only integers, as is usual
		elements = make([]json.RawMessage, 0, bytes.Count(inner, []byte(","))+1)
		for e := range bytes.SplitSeq(inner, []byte(",")) {
			elements = append(elements, bytes.TrimSpace(e))
		}
	}
	list = slices.Grow(list, len(elements))[:len(elements)]
	for i := 0; i < len(elements) && err == nil; i++ {
		list[i], err = l.readValue(elements[i])
	}
	return list, err
}

func (l *Log) readValue(raw []byte) (Value, error) {
	switch {
	case len(raw) == 0 || raw[0] == 'n':
		return Nil, nil
	case raw[0] == '"' && !bytes.ContainsRune(raw, '\\') && utf8.Valid(raw):
		return l.Symbols.Value(string(raw[1 : len(raw)-1])), nil
	case raw[0] == '"':
		var text string
		err := decode(raw, &text)
		return l.Symbols.Value(text), err
	case raw[0] == '{':
		var binary struct{ Hex string }
		if decode(raw, &binary) == nil && binary.Hex != "" {
			if text, err := hex.DecodeString(binary.Hex); err == nil {
				return l.Symbols.Value(string(text)), nil
			}
		}
	default:
		if n, err := strconv.ParseInt(string(raw), 10, 64); err == nil && Value(n) > Nil+maxSymbols {
			return Value(n), nil
		}
	}
	return Nil, fmt.Errorf("%.40q is not a value: want an integer, a string or null", raw)
}

// decode is json.Unmarshal with errors that do not mention Go's types.
func decode(data []byte, v any) error {
	err := json.Unmarshal(data, v)
	if wrong, ok := errors.AsType[*json.UnmarshalTypeError](err); ok {
		return fmt.Errorf("unexpected %.40s in %s", wrong.Value, cmp.Or(wrong.Field, "this line"))
	} else if err != nil {
		return fmt.Errorf("the line is damaged or cut off: %w", err)
	}
	return nil
}
