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
	"strconv"
	"strings"
	"sync"
)

// A Site is a point in a program at which a goroutine can be parked.
type Site struct {
	// Name identifies the site without a line number, so that it survives edits: "example.com/kv.(*Store).Put: before
	// s.mu.Lock()", with " #2" if the function does that twice.
	Name    string
	Package string // as the compiler calls it: "main" for a command
	File    string // without its directory
	Line    int
	Source  string // the text of that line
	ID      uint32 // identifies the site within the program

	Caller string // the function that calls the site's function; "" for any, or if there is none
}

// Function returns the part of a site's name that names its function.
func Function(site string) string {
	site, _, _ = strings.Cut(site, calledBy)
	function, _, _ := strings.Cut(site, ": ")
	return function
}

// calledBy joins the name of a site and the name of a caller of the site's function. A getter has many callers, and a race is
// usually about one of them.
const calledBy = ", called by "

// Caller returns the caller in a site's name; "" if the name has none.
func Caller(site string) string {
	_, caller, _ := strings.Cut(site, calledBy)
	return caller
}

// Widen returns the name that stands for all sites in a site's function, with the same caller.
func Widen(site string) string { return WithCaller(Function(site), Caller(site)) }

// WithCaller restricts the name of a site or a function to a caller, unless that is "".
func WithCaller(name, caller string) string {
	if caller == "" {
		return name
	}
	return name + calledBy + caller
}

// Brief returns a site's name without its caller and the directories of its package.
func Brief(site string) string {
	site, _, _ = strings.Cut(site, calledBy)
	return site[strings.LastIndexByte(Function(site), '/')+1:]
}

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

// marker begins the description of a site. See toolexec.
const marker = "\x00\x01site\x02"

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
		if site, ok := ParseSite(descriptions.Text()); ok {
			sites = append(sites, site)
		}
	}
	if err := descriptions.Err(); err != nil {
		return nil, fmt.Errorf("list the sites of %s: %w", executable, err)
	}
	slices.SortFunc(sites, func(a, b Site) int { return cmp.Compare(a.Name, b.Name) })
	return slices.Compact(sites), nil
}

// ParseSite reads the description that instrumented code passes to the hook. It reports false for any other text.
func ParseSite(description string) (Site, bool) {
	fields := strings.Split(strings.TrimSuffix(strings.TrimPrefix(description, marker), "\n"), "\t")
	id, err := strconv.ParseUint(fields[0], 16, 32)
	if err != nil || len(fields) != 6 {
		return Site{}, false
	}
	line, _ := strconv.Atoi(fields[4])
	return Site{ID: uint32(id), Package: fields[1], Name: fields[2], File: fields[3], Line: line, Source: fields[5]}, true
}

// Describe returns the contents of a file in which [ReadSites] finds the sites.
func Describe(sites []Site) (text []byte) {
	for _, s := range sites {
		text = fmt.Appendf(text, "%s%08x\t%s\t%s\t%s\t%d\t%s\n", marker, s.ID, s.Package, s.Name, s.File, s.Line, s.Source)
	}
	return text
}

// splitDescriptions is a [bufio.SplitFunc] for the text between a marker and the next newline.
func splitDescriptions(data []byte, atEOF bool) (advance int, token []byte, err error) {
	const longest = 4096
	start := bytes.Index(data, []byte(marker))
	switch {
	case start < 0:
		return max(len(data)-len(marker), 0), nil, nil
	case len(data)-start < longest && !atEOF:
		return start, nil, nil
	}
	start += len(marker)
	token, _, _ = bytes.Cut(data[start:min(start+longest, len(data))], []byte("\n"))
	return start, token, nil
}

// Select returns the sites that some names stand for. The name of a function stands for all of its sites. So does the name of a
// site that the function no longer has, because fixing a race often removes its site.
func Select(all []Site, names []string) (selected []Site, err error) {
	for _, name := range names {
		name, caller, _ := strings.Cut(name, calledBy)
		i, exact := slices.BinarySearchFunc(all, name, func(s Site, name string) int { return cmp.Compare(s.Name, name) })
		if !exact { // a handwritten plan may use the short name that the output shows
			i = slices.IndexFunc(all, func(s Site) bool { return Brief(s.Name) == name })
		}
		if i >= 0 {
			selected = append(selected, all[i])
			selected[len(selected)-1].Caller = caller
			continue
		}
		before := len(selected)
		for _, s := range all {
			if Function(s.Name) == Function(name) || Function(Brief(s.Name)) == Function(name) {
				selected = append(selected, s)
			}
		}
		if len(selected) == before {
			return nil, fmt.Errorf("the program has no sites in %s: it has been renamed or removed, no longer synchronizes, or is not instrumented", Function(name))
		}
	}
	return selected, nil
}
