package suite

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/distkit/dist/internal/sys/goflags"
	"github.com/distkit/dist/internal/text/lazy"
)

// This file adds up the coverage of trials and of runs on real Go.

// A Profile is the contents of files such as that of -coverprofile. Its zero value is empty.
type Profile struct {
	mode   string
	counts map[block]int
}

type block struct {
	position   string // "example.com/kv/kv.go:12.34,15.2"
	statements int
}

// Add adds the counts of another profile.
func (p *Profile) Add(other Profile) {
	p.mode = cmp.Or(p.mode, other.mode)
	for b, n := range other.counts {
		p.count(b, n)
	}
}

func (p *Profile) count(b block, n int) {
	if p.counts == nil {
		p.counts = make(map[block]int)
	}
	if p.counts[b] += n; p.mode == "set" {
		p.counts[b] = min(p.counts[b], 1)
	}
}

// read adds the counts in a file.
func (p *Profile) read(name string) error {
	text, err := os.ReadFile(name)
	if err != nil {
		return fmt.Errorf("read the coverage: %w", err)
	}
	return p.UnmarshalText(text)
}

// UnmarshalText adds the counts in the contents of such a file.
func (p *Profile) UnmarshalText(text []byte) error {
	for line := range strings.Lines(string(text)) {
		if mode, ok := strings.CutPrefix(line, "mode: "); ok {
			p.mode = strings.TrimSpace(mode)
		} else if m := profileLine().FindStringSubmatch(line); m != nil {
			statements, _ := strconv.Atoi(m[2])
			n, _ := strconv.Atoi(m[3])
			p.count(block{m[1], statements}, n)
		}
	}
	return nil
}

var profileLine = lazy.Regexp(`^(.+) (\d+) (\d+)\n$`)

// Format returns the profile as go test would write it.
func (p Profile) Format() []byte {
	text := fmt.Appendf(nil, "mode: %s\n", cmp.Or(p.mode, "set"))
	for _, b := range slices.SortedFunc(maps.Keys(p.counts), func(a, b block) int { return strings.Compare(a.position, b.position) }) {
		text = fmt.Appendf(text, "%s %d %d\n", b.position, b.statements, p.counts[b])
	}
	return text
}

// MarshalText implements encoding.TextMarshaler, for the cache.
func (p Profile) MarshalText() ([]byte, error) {
	if p.mode == "" {
		return nil, nil
	}
	return p.Format(), nil
}

// Widen adds the statements of another profile, as not covered.
func (p *Profile) Widen(other Profile) {
	for b := range other.counts {
		p.count(b, 0)
	}
}

// String returns "coverage: 75.0% of statements", as go test does.
func (p Profile) String() string {
	covered, all := 0, 0
	for b, n := range p.counts {
		all += b.statements
		covered += min(n, 1) * b.statements
	}
	if all == 0 {
		return "coverage: [no statements]"
	}
	return fmt.Sprintf("coverage: %.1f%% of statements", 100*float64(covered)/float64(all))
}

// addSimulatedCoverage adds that of the trials. It stays apart from that of real Go, because only this is cached.
func (r *run) addSimulatedCoverage(ctx context.Context, p *Package) error {
	if files, _ := os.ReadDir(p.coverDir); len(files) == 0 {
		return nil
	}
	defer os.RemoveAll(p.coverDir)
	name := filepath.Join(p.coverDir, "profile")
	// After Ctrl-C, too: it is what the trials so far have covered.
	args := []string{"tool", "covdata", "textfmt", "-i=" + p.coverDir, "-o=" + name}
	if goflags.Value(append(goflags.Split(r.GoFlags), r.BuildFlags...), "coverpkg") == "" { // go test does not count the code of programs
		args = append(args, "-pkg="+p.Path)
	}
	if _, err := r.goOutput(context.WithoutCancel(ctx), "", args...); err != nil {
		return fmt.Errorf("add up the coverage of %s: %w", p.Path, err)
	}
	return p.Coverage.read(name)
}
