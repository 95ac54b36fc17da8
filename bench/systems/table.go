package main

import (
	"errors"
	"fmt"
	"io"
	"math"
	"slices"
	"strings"
	"sync"
	"time"
)

// A count is the result of some searches.
type count struct {
	searches        int
	trials, failing int
	finds           int // the searches that had a failing trial
	cpu             time.Duration
}

func (c *count) add(other count) {
	c.searches += other.searches
	c.trials += other.trials
	c.failing += other.failing
	c.finds += other.finds
	c.cpu += other.cpu
}

// rate returns the failing trials for each CPU minute, and the bounds of a 95% confidence interval. It takes the failures for a
// Poisson process, and uses Byar's approximation (Breslow and Day, "Statistical Methods in Cancer Research", 1987, section 2.3).
func (c count) rate() (rate, low, high float64) {
	const z = 1.96
	bound := func(n, z float64) float64 { return n * math.Pow(1-1/(9*n)+z/(3*math.Sqrt(n)), 3) }
	n, minutes := float64(c.failing), c.cpu.Minutes()
	if n > 0 {
		low = bound(n, -z)
	}
	return n / minutes, low / minutes, bound(n+1, z) / minutes
}

// A table prints a row for each subject, with a column for each variant. It is safe for concurrent use.
type table struct {
	out      io.Writer
	subjects []subject
	variants []variant
	seeds    int

	mu      sync.Mutex
	rows    [][]count
	printed int // rows
}

const nameWidth, cellWidth = 34, 38

// newTable prints the heading.
func newTable(out io.Writer, subjects []subject, variants []variant, seeds int) *table {
	t := &table{out: out, subjects: subjects, variants: variants, seeds: seeds}
	for range subjects {
		t.rows = append(t.rows, make([]count, len(variants)))
	}
	fmt.Fprintln(out, "Each cell has: searches that fail; trials that fail; those for each CPU minute (95% confidence interval).")
	var names []string
	for _, v := range variants {
		names = append(names, v.String())
	}
	t.print("", names)
	return t
}

// add enters the result of a search, and prints the rows that are complete, in order.
func (t *table) add(row, column int, c count) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.rows[row][column].add(c)
	isIncomplete := func(c count) bool { return c.searches < t.seeds }
	for ; t.printed < len(t.rows) && !slices.ContainsFunc(t.rows[t.printed], isIncomplete); t.printed++ {
		t.print(t.subjects[t.printed].String(), cells(t.rows[t.printed]))
	}
}

// finish prints the sums of the bugs, and returns an error if a correct system has failed.
func (t *table) finish() error {
	t.mu.Lock()
	defer t.mu.Unlock()
	sums := make([]count, len(t.variants))
	var accused []error
	for row, s := range t.subjects {
		for column, c := range t.rows[row] {
			if s.bug != noBug {
				sums[column].add(c)
			} else if c.failing > 0 {
				accused = append(accused, fmt.Errorf("%v has failed with %v: see why with -logs", s, t.variants[column]))
			}
		}
	}
	ofSeveralBugs := func(sum count) bool { return sum.searches > t.seeds }
	if slices.ContainsFunc(sums, ofSeveralBugs) {
		t.print("all bugs", cells(sums))
	}
	return errors.Join(accused...)
}

func cells(counts []count) (texts []string) {
	for _, c := range counts {
		rate, low, high := c.rate()
		texts = append(texts, fmt.Sprintf("%d/%d; %d/%d; %.1f (%.1f to %.1f)", c.finds, c.searches, c.failing, c.trials, rate, low, high))
	}
	return texts
}

func (t *table) print(name string, cells []string) {
	line := fmt.Sprintf("%-*s", nameWidth, name)
	for _, cell := range cells {
		line += fmt.Sprintf(" %-*s", cellWidth, cell)
	}
	fmt.Fprintln(t.out, strings.TrimRight(line, " "))
}
