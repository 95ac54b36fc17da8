package main

import (
	"cmp"
	"fmt"
	"io"
	"slices"
	"strings"
	"text/tabwriter"
	"time"
)

// A result is what a run says of one step. It has no verdict if the step is left for the next run.
type result struct {
	record
	remembered bool // the record is that of an earlier run
	note       string
}

// label returns the first column of the table.
func (r result) label() string {
	switch {
	case r.Verdict == "":
		return "left"
	case r.Verdict == failed:
		return "FAILED"
	case r.Verdict == passed && r.remembered:
		return "remembered"
	}
	return string(r.Verdict)
}

// remarks returns the last column of the table.
func (r result) remarks() string {
	var remarks []string
	if r.remembered {
		remarks = append(remarks, "ran "+r.Ended.Local().Format("Jan 2 15:04"))
	}
	if i := slices.IndexFunc(r.Skips, skip.isCheck); i >= 0 {
		remarks = append(remarks, r.Skips[i].Message)
	}
	if r.note != "" {
		remarks = append(remarks, r.note)
	}
	return strings.Join(remarks, "; ")
}

func (r result) String() string {
	return strings.TrimSuffix(fmt.Sprintf("%s, %s, %s of CPU; %s", r.label(), seconds(r.Wall), seconds(r.CPU), r.remarks()), "; ")
}

func seconds(d time.Duration) string { return fmt.Sprintf("%.0f s", d.Seconds()) }

// An outcome is the result of a whole run.
type outcome struct {
	results []result
	changed []string // the files of the checkout that have changed during the run
	wall    time.Duration
}

func (o *outcome) count(v verdict) int {
	return len(filter(o.results, func(r result) bool { return r.Verdict == v }))
}

func (o *outcome) status() int {
	switch {
	case o.count(failed) > 0 || len(o.changed) > 0:
		return exitFailed
	case o.count("") > 0:
		return exitUnfinished
	}
	return 0
}

// print writes the skipped tests, and then the table of the steps, in which what needs attention comes last.
func (o *outcome) print(w io.Writer, expected expectations) {
	expected.report(w, o.results)

	order := []verdict{passed, skipped, "", failed}
	results := slices.SortedStableFunc(slices.Values(o.results), func(a, b result) int {
		return cmp.Compare(slices.Index(order, a.Verdict), slices.Index(order, b.Verdict))
	})
	table := tabwriter.NewWriter(w, 0, 0, 2, ' ', 0)
	fmt.Fprintf(table, "\nresult\t%6s\t%6s\tstep\t\n", "time", "CPU")
	for _, r := range results {
		fmt.Fprintf(table, "%s\t%6s\t%6s\t%s\t%s\n", r.label(), seconds(r.Wall), seconds(r.CPU), r.Step, r.remarks())
	}
	table.Flush()

	fmt.Fprintf(w, "\nthis run took %s\nsteps: %d passed, %d failed, %d skipped\n", seconds(o.wall), o.count(passed), o.count(failed), o.count(skipped))
	if len(o.changed) > 0 {
		fmt.Fprintf(w, "\nFAILED: files of the checkout changed during the run. If you did not edit them, a step has:\n%s", indented(firstFew(o.changed)))
	}
	if left := o.count(""); left > 0 {
		fmt.Fprintf(w, "\nsteps left: %d; to go on, run the command again (but not with -fresh)\n", left)
	}
}

// firstFew returns the first few items, and one more that counts the others.
func firstFew(items []string) []string {
	const shown = 8
	if len(items) <= shown+1 {
		return items
	}
	return append(items[:shown:shown], fmt.Sprintf("and %d more", len(items)-shown))
}

func indented(lines []string) string { return "    " + strings.Join(lines, "\n    ") + "\n" }
