//go:build !distsim

package gotest

import (
	"fmt"
	"runtime"
	"strings"
	"sync"
	"testing"
)

// subtests runs the replays and the search of one call of explore.Run, so that one that fails or is skipped does not end the others.
type subtests struct {
	t        testing.TB
	failures []string // of the parts, if t has no subtests

	names             []string // also of those that -run or -skip has left out
	selected, skipped int
}

// run runs f as a subtest if the test is a *testing.T, and as a part otherwise.
func (s *subtests) run(name string, f func(testing.TB)) {
	s.t.Helper()
	s.names = append(s.names, name)
	counted := func(t testing.TB) {
		t.Helper()
		s.selected++
		defer func() {
			if t.Skipped() {
				s.skipped++
			}
		}()
		f(t)
	}
	if t, ok := s.t.(*testing.T); ok {
		t.Run(name, func(t *testing.T) { t.Helper(); counted(t) })
		return
	}
	p := &part{TB: s.t}
	var wg sync.WaitGroup
	wg.Go(func() { counted(p) })
	wg.Wait()
	s.failures = append(s.failures, p.failures...)
}

// finish fails the test with the failures of all parts at once, since Ginkgo ends a spec at its first error.
func (s *subtests) finish() {
	s.t.Helper()
	if s.failures != nil {
		s.t.Errorf("%s", strings.Join(s.failures, "\n"))
	}
}

// A part stands in for a subtest of a testing.TB that cannot have any, such as a Ginkgo spec. It replaces the methods with which
// this package ends a subtest.
type part struct {
	testing.TB
	failures []string
	skipped  bool
}

func (p *part) Error(args ...any)                 { p.failures = append(p.failures, fmt.Sprint(args...)) }
func (p *part) Errorf(format string, args ...any) { p.Error(fmt.Sprintf(format, args...)) }
func (p *part) Skipf(format string, args ...any)  { p.Skip(fmt.Sprintf(format, args...)) }
func (p *part) Skipped() bool                     { return p.skipped }

func (p *part) Skip(args ...any) {
	p.Log(args...)
	p.skipped = true
	runtime.Goexit()
}
