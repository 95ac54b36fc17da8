package crashlog

import (
	"bufio"
	"bytes"
	"io"
	"math"
	"os"
	"strings"

	"github.com/distkit/dist/internal/failure/datarace"
	"github.com/distkit/dist/internal/failure/stack"
)

const (
	raceBanner = datarace.Banner
	raceEnd    = "=================="
	// maxRaceReport is the length of a report whose end is missing, in bytes.
	maxRaceReport = 256 << 10
)

// RaceReports returns the first n reports of Go's race detector after an offset in a log file, each as lines;
// nil if it has none, or cannot be read. The log may have gigabytes.
func RaceReports(file string, from int64, n int) (reports [][]string) {
	f, err := os.Open(file)
	if err != nil {
		return nil
	}
	defer f.Close()
	log := bufio.NewScanner(io.NewSectionReader(f, from, math.MaxInt64-from))
	log.Buffer(make([]byte, 2*maxRaceReport), 0)
	log.Split(splitRaces)
	for len(reports) < n && log.Scan() {
		reports = append(reports, strings.Split(strings.TrimRight(log.Text(), "\n"), "\n"))
	}
	return reports
}

// splitRaces is a [bufio.SplitFunc] for race reports.
func splitRaces(data []byte, atEOF bool) (advance int, token []byte, err error) {
	start := bytes.Index(data, []byte(raceBanner))
	if start < 0 {
		return max(len(data)-len(raceBanner), 0), nil, nil
	}
	report, _, whole := bytes.Cut(data[start:min(start+maxRaceReport, len(data))], []byte(raceEnd))
	if !whole && !atEOF && len(report) < maxRaceReport {
		return start, nil, nil
	}
	return start + len(report), report, nil
}

// RaceSites returns the sites of the two accesses in the first report of Go's race detector.
func RaceSites(lines []string) (sites []stack.Frame) {
	for _, a := range datarace.Accesses(lines) {
		if a.Frames != nil {
			sites = append(sites, calls(goFrames(a.Frames))[0])
		}
	}
	return sites
}
