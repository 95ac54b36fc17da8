// Package sitename has the names and descriptions of the sites of package preempt. It only handles text, so the simulated kernel can
// import it.
package sitename

import (
	"fmt"
	"strconv"
	"strings"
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
	site, _, _ = strings.Cut(site, CalledBy)
	function, _, _ := strings.Cut(site, ": ")
	return function
}

// CalledBy joins the name of a site and the name of a caller of the site's function. A getter has many callers, and a race is
// usually about one of them.
const CalledBy = ", called by "

// Caller returns the caller in a site's name; "" if the name has none.
func Caller(site string) string {
	_, caller, _ := strings.Cut(site, CalledBy)
	return caller
}

// Widen returns the name that stands for all sites in a site's function, with the same caller.
func Widen(site string) string { return WithCaller(Function(site), Caller(site)) }

// WithCaller restricts the name of a site or a function to a caller, unless that is "".
func WithCaller(name, caller string) string {
	if caller == "" {
		return name
	}
	return name + CalledBy + caller
}

// Brief returns a site's name without its caller and the directories of its package.
func Brief(site string) string {
	site, _, _ = strings.Cut(site, CalledBy)
	return site[strings.LastIndexByte(Function(site), '/')+1:]
}

// Marker begins the description of a site. See toolexec.
const Marker = "\x00\x01site\x02"

// Parse reads the description that instrumented code passes to the hook. It reports false for any other text.
func Parse(description string) (Site, bool) {
	fields := strings.Split(strings.TrimSuffix(strings.TrimPrefix(description, Marker), "\n"), "\t")
	id, err := strconv.ParseUint(fields[0], 16, 32)
	if err != nil || len(fields) != 6 {
		return Site{}, false
	}
	line, _ := strconv.Atoi(fields[4])
	return Site{ID: uint32(id), Package: fields[1], Name: fields[2], File: fields[3], Line: line, Source: fields[5]}, true
}

// Describe returns the contents of a file in which preempt.ReadSites finds the sites.
func Describe(sites []Site) (text []byte) {
	for _, s := range sites {
		text = fmt.Appendf(text, "%s%08x\t%s\t%s\t%s\t%d\t%s\n", Marker, s.ID, s.Package, s.Name, s.File, s.Line, s.Source)
	}
	return text
}
