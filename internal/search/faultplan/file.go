package faultplan

import (
	"bytes"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"math"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/distkit/dist/internal/failure/finding"
	"github.com/distkit/dist/internal/fault"
	"github.com/distkit/dist/internal/fault/point"
	"github.com/distkit/dist/internal/sys/nodefiles"
	"github.com/distkit/dist/internal/text/spelling"
)

// Version is the newest version of the file format.
const Version = 6

// version returns the oldest version that has all the plan's fields. It is written in that one, which its checksum covers and
// older releases read.
func (p Plan) version() int {
	switch {
	case slices.ContainsFunc(p.Steps, isOfVersion6):
		return 6
	case len(p.Vary) > 0, len(p.Yields) > 0, p.Fingerprint != "", slices.ContainsFunc(p.Steps, isOfVersion5):
		return 5
	case p.Schedule != 0, p.Origin != "":
		return 4
	}
	return 3
}

func isOfVersion5(s Step) bool {
	return s.Kind == Wait || slices.Contains(fault.Needing(fault.NeedProxy), s.Kind)
}

func isOfVersion6(s Step) bool { return s.Throughout || point.HasCode(s.Args.Point) }

// Limits of a file.
const (
	MaxSize  = 1 << 20 // bytes
	MaxTries = 1000
)

// A File is a saved plan: JSON, with one line for each choice and each step.
type File struct {
	Plan
	Failure string // the failure that the plan was saved for, in one line; only for the reader
	Repeats string // how often the plan reproduced the failure, such as "4 of 5"; IsRare reads it
	Tries   int    // how many times a replay runs the plan before it counts as passed

	Identity finding.Identity // of the failure; zero in a plan of version 1, and in a plan that was written by hand
	Known    string           // why the user accepts that failure for now; "" if not
	Unshrunk bool             // shrinking has not begun, or was interrupted
	Checksum string           // see Sum; "" in a file that a user has written or edited
	Partial  bool             // from version 2, where it allowed new choices; now every plan allows them

	// The lines on which Parse found the choices and the steps, from 1.
	ChoiceLines, StepLines []int
}

// Format returns the contents of the file, with its secrets masked.
func (f File) Format() []byte { return f.Masked().format() }

func (f File) format() []byte {
	var b bytes.Buffer
	fmt.Fprintf(&b, "{\n  \"version\": %d,\n", f.version())
	for _, field := range slices.Concat(
		textField("known", f.Known), textField("failure", f.Failure), identityFields(f.Identity), textField("checksum", f.Checksum), textField("repeats", f.Repeats),
		textField("origin", f.Origin), textField("fingerprint", f.Fingerprint),
	) {
		fmt.Fprintf(&b, "  %s\n", field)
	}
	fmt.Fprintf(&b, "  \"tries\": %d,\n  \"seed\": %d,\n", max(f.Tries, 1), f.Seed)
	if f.Schedule != 0 {
		fmt.Fprintf(&b, "  \"schedule\": %d,\n", f.Schedule)
	}
	if len(f.Vary) > 0 {
		fmt.Fprintf(&b, "  \"vary\": %s,\n", oneLine(f.Vary))
	}
	if len(f.Yields) > 0 {
		fmt.Fprintf(&b, "  \"yields\": %s,\n", list(f.Yields))
	}
	if f.Unshrunk {
		b.WriteString("  \"unshrunk\": true,\n")
	}
	if f.Partial {
		b.WriteString("  \"partial\": true,\n")
	}
	if f.Nodes != nil {
		fmt.Fprintf(&b, "  \"nodes\": %s,\n", oneLine(f.Nodes))
	}
	fmt.Fprintf(&b, "  \"choices\": %s,\n  \"steps\": %s\n}\n", list(f.Choices), list(f.Steps))
	return b.Bytes()
}

// IdentityFields returns the lines of a file that hold an identity.
func IdentityFields(id finding.Identity) []string { return identityFields(id.Masked()) }

func identityFields(id finding.Identity) []string {
	lines := textField("signature", id.Signature)
	if id.HasCode() {
		lines = append(lines, `"code": `+oneLine(id.Code)+",")
	}
	return append(lines, textField("detail", id.Detail)...)
}

// textField returns the line of a field, or nil if text is empty.
func textField(key, text string) []string {
	if text == "" {
		return nil
	}
	return []string{fmt.Sprintf("%q: %s,", key, oneLine(text))}
}

// text returns a pointer to the string field with a key.
func (f *File) text(key string) *string {
	return map[string]*string{
		"known": &f.Known, "failure": &f.Failure, "signature": &f.Identity.Signature, "detail": &f.Identity.Detail, "checksum": &f.Checksum, "repeats": &f.Repeats,
		"origin": &f.Origin, "fingerprint": &f.Fingerprint,
	}[key]
}

func list[E any](elements []E) string {
	if len(elements) == 0 {
		return "[]"
	}
	lines := make([]string, len(elements))
	for i, e := range elements {
		lines[i] = oneLine(e)
	}
	return "[\n    " + strings.Join(lines, ",\n    ") + "\n  ]"
}

func oneLine(v any) string {
	var b strings.Builder
	e := json.NewEncoder(&b)
	e.SetEscapeHTML(false)
	if err := e.Encode(v); err != nil {
		panic(err) // plans are plain data
	}
	return strings.TrimSuffix(b.String(), "\n")
}

// Write creates or replaces the file at path, and its directory. A process that is killed meanwhile
// leaves the old contents or the new, and perhaps a file whose name begins with a dot.
func (f File) Write(path string) error {
	if err := os.MkdirAll(filepath.Dir(path), 0o777); err != nil {
		return err
	}
	return nodefiles.Write(path, f.Format(), 0o644, -1, -1)
}

// Read reads a saved plan. Its errors begin with the path, and end with a remedy.
func Read(dir fs.FS, path string) (File, error) {
	if info, err := fs.Stat(dir, path); err == nil && (info.Size() > MaxSize || !info.Mode().IsRegular()) {
		return File{}, fmt.Errorf("%s: not a plan, which is a regular file of at most %d MiB: move it out of this directory", path, MaxSize>>20)
	}
	data, err := fs.ReadFile(dir, path)
	if err != nil {
		return File{}, fmt.Errorf("%s: %w: make it readable, or delete it", path, err)
	}
	return Parse(path, data)
}

// Parse is like [Read], for contents that are already in memory. Errors have the form "name:line: problem: remedy". Parse accepts
// a byte order mark, CRLF, and the trailing comma that remains when a list's last line is deleted.
func Parse(name string, data []byte) (File, error) {
	p := &parser{data: withoutTrailingCommas(bytes.TrimPrefix(data, []byte("\ufeff")))}
	f, err := p.file()
	if err != nil {
		return File{}, fmt.Errorf("%s:%d: %w", name, p.line(), err)
	}
	return f, nil
}

// withoutTrailingCommas blanks the commas that are followed by the end of a list or an object.
func withoutTrailingCommas(data []byte) []byte {
	data = bytes.Clone(data)
	for i, inString := 0, false; i < len(data); i++ {
		switch c := data[i]; {
		case c == '"':
			inString = !inString
		case c == '\\':
			i++
		case c == ',' && !inString:
			if rest := bytes.TrimLeft(data[i+1:], space); len(rest) > 0 && (rest[0] == ']' || rest[0] == '}') {
				data[i] = ' '
			}
		}
	}
	return data
}

const (
	space  = " \t\r\n"
	repair = "correct the file, restore it from version control, or delete it"
)

var fields = []string{
	"version", "known", "failure", "signature", "code", "detail", "checksum", "repeats", "origin", "fingerprint",
	"tries", "seed", "schedule", "vary", "yields", "unshrunk", "nodes", "choices", "steps",
}

// A parser walks through the tokens of a file, because package json does not report line numbers.
type parser struct {
	data    []byte
	dec     *json.Decoder
	version int
	at      int // the offset of the token that is being read
}

func (p *parser) line() int { return 1 + bytes.Count(p.data[:p.at], []byte("\n")) }

// advance moves to the decoder's next token.
func (p *parser) advance() {
	p.at = len(p.data) - len(bytes.TrimLeft(p.data[p.dec.InputOffset():], space+",:"))
}

func (p *parser) file() (File, error) {
	f := File{Tries: 1}
	if err := p.checkWhole(); err != nil {
		return f, err
	}
	p.dec = json.NewDecoder(bytes.NewReader(p.data))
	p.dec.DisallowUnknownFields()
	p.dec.Token() // checkWhole has seen an object
	var seen []string
	for p.dec.More() {
		p.advance()
		token, _ := p.dec.Token()
		key, _ := token.(string)
		if slices.Contains(seen, key) {
			return f, fmt.Errorf("%q appears twice: remove one", key)
		}
		seen = append(seen, key)
		if err := p.field(&f, key); err != nil {
			return f, err
		}
	}
	for _, key := range []string{"version", "seed", "steps"} {
		if !slices.Contains(seen, key) {
			p.advance()
			return f, fmt.Errorf("%q is missing: %s", key, repair)
		}
	}
	f.Identity.Signature = finding.Saved(f.Identity.Signature)
	return f, nil
}

// checkWhole checks the encoding, the syntax and the version. The version comes before all fields,
// since a newer file is likely to have unknown ones.
func (p *parser) checkWhole() error {
	if !utf8.Valid(p.data) || bytes.IndexByte(p.data, 0) >= 0 {
		p.at = bytes.IndexFunc(p.data, func(r rune) bool { return r == utf8.RuneError || r == 0 })
		return errors.New("not text in UTF-8: save it in that encoding, or delete it")
	}
	var object map[string]json.RawMessage
	dec := json.NewDecoder(bytes.NewReader(p.data))
	err := dec.Decode(&object)
	rest := bytes.TrimLeft(p.data[dec.InputOffset():], space)
	if syntax, ok := errors.AsType[*json.SyntaxError](err); ok {
		p.at = max(int(syntax.Offset)-1, 0)
		return fmt.Errorf("not valid JSON: %v: %s", err, repair)
	}
	switch {
	case err == io.EOF:
		return errors.New("the file is empty: restore it from version control, or delete it")
	case err == io.ErrUnexpectedEOF:
		p.at = len(bytes.TrimRight(p.data, space))
		return errors.New("the file is truncated: restore it from version control, or delete it")
	case err != nil || object == nil:
		return errors.New("not a plan, which is a JSON object: move the file out of this directory")
	case len(rest) > 0:
		p.at = len(p.data) - len(rest)
		return errors.New("text after the end of the plan: remove it; a file holds one plan")
	}
	if version := 0; json.Unmarshal(object["version"], &version) == nil && version > Version {
		p.at = max(bytes.Index(p.data, []byte(`"version"`)), 0)
		return fmt.Errorf("the plan has version %d, and this release of dist reads up to version %d: upgrade github.com/distkit/dist, or delete the file", version, Version)
	}
	return nil
}

func (p *parser) field(f *File, key string) (err error) {
	switch key {
	case "version":
		if p.dec.Decode(&p.version) != nil || p.version < 1 {
			return fmt.Errorf(`"version" is not a version: write %d`, Version)
		}
	case "known", "failure", "signature", "detail", "checksum", "repeats", "origin", "fingerprint":
		if p.dec.Decode(f.text(key)) != nil {
			return fmt.Errorf("%q is not a string: put it in quotes, or remove it", key)
		}
		if key == "known" && strings.TrimSpace(f.Known) == "" {
			return errors.New(`"known" is empty: say why the failure is accepted, or remove it`)
		}
	case "tries":
		if f.Tries = 0; p.dec.Decode(&f.Tries) != nil || f.Tries < 1 || f.Tries > MaxTries {
			return fmt.Errorf(`"tries" is out of range: write a number from 1 to %d`, MaxTries)
		}
	case "seed":
		if p.dec.Decode(&f.Seed) != nil || f.Seed == 0 {
			return errors.New(`"seed" is out of range: write a number from 1 to 18446744073709551615`)
		}
	case "schedule":
		if p.dec.Decode(&f.Schedule) != nil {
			return errors.New(`"schedule" is not a whole number: restore it from version control, or remove it`)
		}
	case "vary":
		if p.dec.Decode(&f.Vary) != nil {
			return errors.New(`"vary" is not an object of whole numbers: write one such as {"yield": 4}, or remove it`)
		}
		return f.Vary.Validate()
	case "yields":
		if p.dec.Decode(&f.Yields) != nil {
			return errors.New(`"yields" is not a list of strings: restore it from version control, or remove it`)
		}
	case "code":
		if p.dec.Decode(&f.Identity.Code) != nil {
			return errors.New(`"code" is not a list of strings: restore it from version control, or remove it`)
		}
	case "unshrunk":
		return p.flag(key, &f.Unshrunk)
	case "partial":
		return p.flag(key, &f.Partial)
	case "nodes":
		if p.dec.Decode(&f.Nodes) != nil {
			return errors.New(`"nodes" is not a list of names: write one such as ["node-1"], or remove it`)
		}
	case "choices":
		f.Choices, f.ChoiceLines, err = elements(p, "choice", func(c Choice) error {
			if c.Index < 0 {
				return errors.New("the index is negative")
			}
			return nil
		})
	case "steps":
		f.Steps, f.StepLines, err = elements(p, "step", Step.Validate)
	default:
		return fmt.Errorf("unknown field %q: %sa plan has %s", key, spelling.DidYouMean(key, fields), strings.Join(fields, ", "))
	}
	return err
}

func (p *parser) flag(key string, value *bool) error {
	if p.dec.Decode(value) != nil {
		return fmt.Errorf("%q is not true or false: remove it", key)
	}
	return nil
}

// elements reads a list, and returns the line of each element.
func elements[E any](p *parser, noun string, validate func(E) error) (all []E, lines []int, err error) {
	if token, _ := p.dec.Token(); token != json.Delim('[') {
		return nil, nil, fmt.Errorf(`"%ss" is not a list: write [] for none`, noun)
	}
	for p.dec.More() {
		p.advance()
		var e E
		if err = p.dec.Decode(&e); err == nil {
			err = validate(e)
		}
		if mismatch, ok := errors.AsType[*json.UnmarshalTypeError](err); ok {
			err = fmt.Errorf("unexpected %s", mismatch.Value)
			if mismatch.Field != "" {
				err = fmt.Errorf("%w for %q", err, mismatch.Field)
			}
		}
		if err != nil {
			return nil, nil, fmt.Errorf("%s %d: %s: %s", noun, len(all)+1, strings.TrimPrefix(err.Error(), "json: "), repair)
		}
		all, lines = append(all, e), append(lines, p.line())
	}
	p.dec.Token()
	return all, lines, nil
}

// Sum returns a hash of all fields that dist writes. If it differs from Checksum, a user has edited the file.
func (f File) Sum() string {
	f.Known, f.Checksum = "", ""
	sum := sha256.Sum256(f.format())
	return hex.EncodeToString(sum[:4])
}

// IsRare reports whether the plan has reproduced its failure so seldom that a passing replay proves little.
func (f File) IsRare() bool {
	var failures, runs float64
	_, err := fmt.Sscanf(f.Repeats, "%g of %g", &failures, &runs)
	return err == nil && math.Pow(1-failures/runs, float64(f.Tries)) > 0.05
}

// Key returns a string that is equal for equal plans.
func (p Plan) Key() string { return string(File{Plan: p}.format()) }
