// Package setting has the options of a simulation that both a flag of distkit simulate and a variable of go test can set. Both fill in
// the same field of [Values], and a replay command is spelled in either form from the same table.
package setting

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/distkit/dist/internal/search/vary"
	"github.com/distkit/dist/internal/sys/rerun"
)

// Values are what the user has set. The zero value is for none.
type Values struct {
	For       time.Duration // how long to try new seeds
	IsForEach bool          // each test gets that time, as DIST_EXPLORE says; otherwise all share it

	Seed   uint64       // the only seed, or with For the first
	Shrunk *vary.Shrunk // how the trial of Seed is shrunk
	From   string       // the version of Go and the architecture with which that has failed: "go1.26.8/amd64"
	Omit   []string     // the tests and subtests that no trial runs

	With    []vary.Kind // the rare variations of Seed, and of every other seed; if nil, For draws some
	Without []vary.Kind // what no trial varies
	Strict  bool        // trials split small writes too

	Parallel   int            // how many trials run at once
	ShrinkTime *time.Duration // the limit for shrinking one failure
	KnownFile  string
}

// A Setting is one option.
type Setting struct {
	Flag     string // without its dash; "" if distkit simulate has none of its own
	Variable string
	// Set parses a value. Its error says what that has to be.
	Set func(v *Values, text string) error
}

// maxParallel guards against typos. It is far more than a machine can run.
const maxParallel = 1024

// The settings.
var (
	For = Setting{"for", "DIST_EXPLORE", func(v *Values, text string) (err error) {
		if v.For, err = time.ParseDuration(text); err != nil || v.For < 0 {
			return errors.New("it must be a duration with a unit, such as 30s or 5m, and not negative")
		}
		return nil
	}}
	Seed = Setting{"seed", "DIST_SEED", func(v *Values, text string) (err error) {
		if v.Seed, err = strconv.ParseUint(text, 10, 64); err != nil || v.Seed == 0 {
			return errors.New("it must be a whole number from 1 to 18446744073709551615")
		}
		return nil
	}}
	Shrunk = Setting{"shrunk", "DIST_SEED_SHRUNK", func(v *Values, text string) error {
		shrunk, err := vary.ParseShrunk(text)
		v.Shrunk = &shrunk
		return err
	}}
	From = Setting{"from", "DIST_SEED_FROM", func(v *Values, text string) error {
		if v.From = text; !strings.Contains(text, "/") {
			return errors.New("it must have the format of a printed replay command, such as go1.26.8/amd64")
		}
		return nil
	}}
	Omit = Setting{"omit", "DIST_SEED_OMIT", func(v *Values, text string) error {
		v.Omit = append(v.Omit, strings.Fields(text)...) // package testing leaves no space in a name
		return nil
	}}
	With = Setting{"with", "DIST_WITH", func(v *Values, text string) error {
		kinds, err := parseKinds(text, "rare variation", append(vary.Rare(), vary.SplitWrite))
		v.Strict = v.Strict || slices.Contains(kinds, vary.SplitWrite)
		v.With = append(v.With, slices.DeleteFunc(kinds, func(k vary.Kind) bool { return k == vary.SplitWrite })...)
		return err
	}}
	Without = Setting{"without", "DIST_WITHOUT", func(v *Values, text string) error {
		kinds, err := parseKinds(text, "variation", vary.Switches())
		v.Without = append(v.Without, kinds...)
		return err
	}}
	Known = Setting{"known", "DIST_KNOWN", func(v *Values, text string) error {
		v.KnownFile = text
		return nil
	}}
	Parallel = Setting{"", "DIST_EXPLORE_PARALLEL", func(v *Values, text string) (err error) { // the flag is go test's -p
		if v.Parallel, err = strconv.Atoi(text); err != nil || v.Parallel < 1 || v.Parallel > maxParallel {
			return fmt.Errorf("it must be a number of concurrent trials from 1 to %d", maxParallel)
		}
		return nil
	}}
	ShrinkTime = Setting{"", "DIST_EXPLORE_SHRINK", func(v *Values, text string) error {
		limit, err := time.ParseDuration(text)
		if v.ShrinkTime = &limit; err != nil || limit < 0 {
			return errors.New("it must be a duration such as 5m, or 0 to neither save nor shrink a failure")
		}
		return nil
	}}

	// All has each of them.
	All = []Setting{For, Seed, Shrunk, From, Omit, With, Without, Known, Parallel, ShrinkTime}
)

func parseKinds(list, noun string, allowed []vary.Kind) (kinds []vary.Kind, _ error) {
	for name := range strings.SplitSeq(list, ",") {
		kind := vary.Kind(strings.TrimSpace(name))
		if !slices.Contains(allowed, kind) {
			return nil, fmt.Errorf("there is no %s %q: use some of %s", noun, name, vary.Join(allowed))
		}
		kinds = append(kinds, kind)
	}
	return kinds, nil
}

// ReadVariables takes the variables that getenv has, and checks the result. It leaves out those of the flags that the user has given.
func (v *Values) ReadVariables(getenv func(string) string, flags ...string) error {
	var errs []error
	for _, s := range All {
		text := getenv(s.Variable)
		if text == "" || slices.Contains(flags, s.Flag) {
			continue
		}
		if err := s.Set(v, text); err != nil {
			errs = append(errs, fmt.Errorf("%s=%s is not valid: %w", s.Variable, text, err))
		}
		v.IsForEach = v.IsForEach || s.Variable == For.Variable
	}
	needSeed := func(s Setting, isSet bool) {
		if isSet && v.Seed == 0 && slices.Contains(flags, s.Flag) {
			errs = append(errs, fmt.Errorf("-%s needs the -seed of its replay command: add that, or leave -%[1]s out", s.Flag))
		} else if isSet && v.Seed == 0 {
			errs = append(errs, fmt.Errorf("%s needs the DIST_SEED of its replay command: set that too, or unset it", s.Variable))
		}
	}
	needSeed(Shrunk, v.Shrunk != nil)
	needSeed(From, v.From != "")
	needSeed(Omit, v.Omit != nil)
	return errors.Join(errs...)
}

// NoteForSearch names the settings that explore.Run cannot honor, as a command takes them. It returns "" if none of those is set.
func (v Values) NoteForSearch(c rerun.Command) string {
	var names []string
	for _, s := range []struct {
		Setting
		isSet bool
	}{{Shrunk, v.Shrunk != nil}, {With, len(v.With) > 0}, {Without, len(v.Without) > 0}} {
		if s.isSet {
			names = append(names, s.Name(c))
		}
	}
	if names == nil {
		return ""
	}
	return "explore.Run ignores " + strings.Join(names, " and ") + ", since its plans determine the variations"
}

// Name returns the flag or the variable, whichever a command takes.
func (s Setting) Name(c rerun.Command) string {
	if c.Simulate == "" {
		return s.Variable
	}
	return "-" + s.Flag
}

// Add returns a command with the setting after its others. It adds nothing for "".
func (s Setting) Add(c rerun.Command, value string) rerun.Command {
	switch word := s.Name(c) + "=" + value; {
	case value == "":
	case c.Simulate == "":
		c.Env = append(slices.Clip(c.Env), word)
	default:
		c.Flags = append(slices.Clip(c.Flags), word)
	}
	return c
}
