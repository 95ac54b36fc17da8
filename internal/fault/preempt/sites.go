// Package preempt parks goroutines of an instrumented Go program, while the rest of its process runs on.
//
// A site is a point where the scheduler could have switched anyway: around locks, atomics, channel
// operations, select and go. So a correct program cannot tell a preemption from a slow processor.
// The idea is that of Antithesis' thread pausing, without the hypervisor.
//
//	toolexec   adds the sites while the program is compiled
//	hook       is what they call
//	Sites      lists them, from the executable
//	Board      arms them, and releases the goroutines
package preempt

import (
	"bufio"
	"bytes"
	"cmp"
	"fmt"
	"os"
	"slices"
	"strings"
	"sync"

	"github.com/distkit/dist/internal/fault/preempt/sitename"
)

// A Site is a point in a program at which a goroutine can be parked.
type Site = sitename.Site

var tables sync.Map // from the path of an executable to a function that returns its sites

// Sites returns the sites of an executable, sorted by name. The file must never change: it is read once.
func Sites(executable string) ([]Site, error) {
	read, _ := tables.LoadOrStore(executable, sync.OnceValues(func() ([]Site, error) { return ReadSites(executable) }))
	sites, err := read.(func() ([]Site, error))()
	if err != nil {
		tables.Delete(executable)
	}
	return sites, err
}

// ReadSites is like [Sites], for a file that may change.
func ReadSites(executable string) (sites []Site, err error) {
	f, err := os.Open(executable)
	if err != nil {
		return nil, fmt.Errorf("list the sites of a program: %w", err)
	}
	defer f.Close()
	descriptions := bufio.NewScanner(f)
	descriptions.Buffer(make([]byte, 1<<20), 0)
	descriptions.Split(splitDescriptions)
	for descriptions.Scan() {
		// A test binary also contains the marker constant of this package, which describes no site.
		if site, ok := sitename.Parse(descriptions.Text()); ok {
			sites = append(sites, site)
		}
	}
	if err := descriptions.Err(); err != nil {
		return nil, fmt.Errorf("list the sites of %s: %w", executable, err)
	}
	slices.SortFunc(sites, func(a, b Site) int { return cmp.Compare(a.Name, b.Name) })
	return slices.Compact(sites), nil
}

// splitDescriptions is a [bufio.SplitFunc] for the text between a marker and the next newline.
func splitDescriptions(data []byte, atEOF bool) (advance int, token []byte, err error) {
	const longest = 4096
	start := bytes.Index(data, []byte(sitename.Marker))
	switch {
	case start < 0:
		return max(len(data)-len(sitename.Marker), 0), nil, nil
	case len(data)-start < longest && !atEOF:
		return start, nil, nil
	}
	start += len(sitename.Marker)
	token, _, _ = bytes.Cut(data[start:min(start+longest, len(data))], []byte("\n"))
	return start, token, nil
}

// Select returns the sites that some names stand for. The name of a function stands for all of its sites. So does the name of a
// site that the function no longer has, because fixing a race often removes its site.
func Select(all []Site, names []string) (selected []Site, err error) {
	for _, name := range names {
		name, caller, _ := strings.Cut(name, sitename.CalledBy)
		i, exact := slices.BinarySearchFunc(all, name, func(s Site, name string) int { return cmp.Compare(s.Name, name) })
		if !exact { // a handwritten plan may use the short name that the output shows
			i = slices.IndexFunc(all, func(s Site) bool { return sitename.Brief(s.Name) == name })
		}
		if i >= 0 {
			selected = append(selected, all[i])
			selected[len(selected)-1].Caller = caller
			continue
		}
		before := len(selected)
		for _, s := range all {
			if sitename.Function(s.Name) == sitename.Function(name) || sitename.Function(sitename.Brief(s.Name)) == sitename.Function(name) {
				selected = append(selected, s)
			}
		}
		if len(selected) == before {
			return nil, fmt.Errorf("the program has no sites in %s: it has been renamed or removed, no longer synchronizes, or is not instrumented", sitename.Function(name))
		}
	}
	return selected, nil
}
