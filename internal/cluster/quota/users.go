package quota

import (
	"cmp"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode"

	"github.com/distkit/dist/internal/sys/lockfile"
	"github.com/distkit/dist/internal/text/clip"
	"github.com/distkit/dist/internal/text/plural"
)

// A User is a process that has nodes on this machine, or waits for room.
type User struct {
	Name  string    `json:"name"` // what it is: the package of its tests, mostly
	PID   int       `json:"pid"`
	Test  string    `json:"test,omitempty"`  // who has the oldest lease, or waits
	Nodes int       `json:"nodes"`           // that its tests have
	Kept  int       `json:"kept,omitempty"`  // of clusters that stay until somebody ends them
	Spare int       `json:"spare,omitempty"` // of idle clusters, which are stopped when others need the room
	Wants int       `json:"wants,omitempty"` // that it waits for
	Since time.Time `json:"since,omitzero"`  // when the oldest lease began
}

// Users returns the processes of this user that have nodes, the longest first, and
// before those the others that wait for some, in the order in which they asked.
func Users() (users []User, err error) {
	a := New("", Place)
	defer a.Close() // when the lock below has been released
	a.Open()        // removes what dead processes have left
	a.mu.Lock()
	defer a.mu.Unlock()
	err = a.update(func(t *table) {
		*t = slices.DeleteFunc(*t, func(r record) bool { return r.pid == os.Getpid() || r.nodes()+r.wants == 0 })
		users = a.users(*t)
	})
	return users, err
}

// users is what the files of other processes say.
func (a *Allowance) users(t table) (users []User) {
	slices.SortFunc(t, func(x, y record) int { return x.ticket - y.ticket })
	for _, r := range t {
		if r.id == a.id {
			continue
		}
		u := User{Name: "unknown", PID: r.pid, Nodes: r.tests, Kept: r.kept, Spare: r.spare, Wants: r.wants}
		b, _ := lockfile.Read(filepath.Join(a.seat.dir, r.file()), 4*mostText)
		if lines := strings.Split(string(b), "\n"); len(lines) > 3 { // more is of an earlier, longer text
			u.Name, u.Test = printable(lines[1]), printable(lines[2])
			if ms, err := strconv.ParseInt(lines[0], 10, 64); err == nil && ms > 0 {
				u.Since = time.UnixMilli(ms)
			}
		}
		users = append(users, u)
	}
	slices.SortStableFunc(users, func(x, y User) int { return x.Since.Compare(y.Since) })
	return users
}

// shownHolders is how many processes are named to somebody who waits.
const shownHolders = 8

// holders tells somebody who waits for whom, and how many asked before.
func holders(users []User, before int, now time.Time) (lines []string) {
	for i, u := range users {
		if i == shownHolders {
			lines = append(lines, fmt.Sprintf("and %d more processes", len(users)-i))
			break
		}
		lines = append(lines, u.describe(now))
	}
	if before > 0 {
		lines = append(lines, fmt.Sprintf("%s asked earlier", plural.Of(before, "other process")))
	}
	return lines
}

func (u *User) describe(now time.Time) string {
	who := fmt.Sprintf("%s (pid %d)", u.Name, u.PID)
	if u.Nodes+u.Kept == 0 {
		return fmt.Sprintf("%s has %s", who, plural.Of(u.Spare, "spare node"))
	}
	text := fmt.Sprintf("%s of %s has held %s", cmp.Or(u.Test, "a test"), who, plural.Of(u.Nodes+u.Kept, "node"))
	if !u.Since.IsZero() {
		text += fmt.Sprintf(" for %v", max(now.Sub(u.Since), 0).Round(100*time.Millisecond))
	}
	if u.Spare > 0 {
		text += fmt.Sprintf(", and %d spare", u.Spare)
	}
	return text
}

// mostText is how much of a name is shown, in bytes.
const mostText = 512

// printable is a text as it may be shown on a terminal.
func printable(s string) string {
	s = strings.Map(func(c rune) rune {
		if unicode.IsPrint(c) {
			return c
		}
		return -1
	}, s)
	return clip.Prefix(s, mostText)
}
