//go:build unix

package procgroup

import (
	"cmp"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"time"

	"golang.org/x/sys/unix"

	"github.com/distkit/dist/internal/sys/lockfile"
)

// A record is a file that is named after a group's leader, with a line for each stray: a descendant outside the process group.
// The name and the lines have identityFormat. The owner removes the record before the group's id can be reused, so every record
// was valid at the directory's modification time, which [Watch] keeps current.
const identityFormat = "%d-%d"

const (
	// heartbeat is how often Watch notes that the owner is alive.
	heartbeat = time.Second
	// slack is how long after the last heartbeat a group without a leader still counts as the node's. To be mistaken for the
	// node's group, another group would have to get the same id within that time, and lose its leader, too.
	slack = 3 * heartbeat

	recordMost = 1 << 20 // bytes
	killTime   = 10 * time.Second
)

func (id identity) String() string { return fmt.Sprintf(identityFormat, id.pid, id.start) }

// parseIdentity parses an identity. It rejects the ids that kill(2) treats as more than one process, and the id of init.
func parseIdentity(s string) (id identity, ok bool) {
	_, err := fmt.Sscanf(s, identityFormat, &id.pid, &id.start)
	return id, err == nil && id.pid > 1 && id.String() == s
}

// createRecord returns the file's name, or "". A node without a record still works.
func createRecord(dir string, leader identity) string {
	if dir == "" {
		return ""
	}
	os.Mkdir(dir, 0o700)
	record := filepath.Join(dir, leader.String())
	if os.WriteFile(record, nil, 0o600) != nil {
		return ""
	}
	return record
}

func addStray(record string, stray identity) {
	if f, err := os.OpenFile(record, os.O_WRONLY|os.O_APPEND, 0); err == nil {
		fmt.Fprintln(f, stray)
		f.Close()
	}
}

// Watch returns when the pipe fd is closed by the owner of the records in dir. Until then it renews the directory's modification
// time, which says when the records were last valid.
func Watch(fd int, dir string) {
	for {
		alive := time.Now() // before the poll, after which this process may sleep for any time
		n, err := unix.Poll([]unix.PollFd{{Fd: int32(fd), Events: unix.POLLIN}}, int(heartbeat.Milliseconds()))
		if err == unix.EINTR {
			continue
		}
		if err != nil || n > 0 {
			return
		}
		os.Chtimes(dir, alive, alive)
	}
}

// recorded returns the groups that have records in dir, provided that no other user can write there.
func recorded(dir string) (groups []*Group) {
	info, err := os.Lstat(dir)
	if err != nil || !lockfile.IsOurs(dir) {
		return nil
	}
	files, _ := os.ReadDir(dir)
	for _, f := range files {
		leader, ok := parseIdentity(f.Name())
		if !ok {
			continue
		}
		c := claim{leader: leader, strays: make(map[identity]bool), until: info.ModTime().Add(slack)}
		text, _ := lockfile.Read(filepath.Join(dir, f.Name()), recordMost)
		for line := range strings.FieldsSeq(string(text)) {
			if stray, ok := parseIdentity(line); ok {
				c.strays[stray] = true
			}
		}
		// The group gets no record: removing the record would update the directory's time, and so renew the other records.
		groups = append(groups, newGroup(c, ""))
	}
	return groups
}

// Recorded returns the processes that [KillRecorded] would kill, as names by id.
func Recorded(dir string) map[int]string {
	names := make(map[int]string)
	for _, g := range recorded(dir) {
		for _, p := range g.look() {
			names[p.pid] = p.name
		}
	}
	return names
}

// KillRecorded kills the groups that have records in dir, and waits until they are gone.
// It is for when their owner has died, and leaves the records for the caller to remove.
func KillRecorded(dir string) (err error) {
	groups := recorded(dir)
	for _, g := range groups {
		g.Kill()
	}
	for _, g := range groups {
		_, failed := g.End(killTime)
		err = cmp.Or(err, failed)
	}
	return err
}
