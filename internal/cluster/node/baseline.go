package node

import (
	"context"
	"fmt"
	"os"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/distkit/dist/internal/cluster/node/nodeproto"
	"github.com/distkit/dist/internal/failure/stack"
)

// A baseline is what a node consisted of when a lease began. A node is clean if
// it is the same again at the end.
type baseline struct {
	goroutines map[string]bool // by id
	sockets    map[string]bool // by inode
	children   map[string]bool // by process id
	forked     int64           // see forked
	dir        string
	env        []string
}

// newBaseline takes a snapshot of this process.
func newBaseline() *baseline {
	b := &baseline{goroutines: make(map[string]bool), sockets: make(map[string]bool), children: make(map[string]bool)}
	for _, g := range outline() {
		b.goroutines[g.ID] = true
	}
	for _, inode := range sockets() {
		b.sockets[inode] = true
	}
	for _, pid := range children() {
		b.children[pid] = true
	}
	if b.forked = forked(); b.forked > 0 { // in an init
		for _, pid := range orphans() {
			b.children[pid] = true
		}
	}
	b.dir, _ = os.Getwd()
	b.env = os.Environ()
	return b
}

// Restore puts back what is the process's, so that a test could only have undone
// it by knowing what it was.
func (b *baseline) Restore() error {
	if !slices.Equal(os.Environ(), b.env) {
		os.Clearenv()
		for _, v := range b.env {
			name, value, _ := strings.Cut(v, "=")
			if err := os.Setenv(name, value); err != nil {
				return err
			}
		}
	}
	return os.NewSyscallError("chdir", syscall.Chdir(b.dir)) // os.Chdir would make the directory an input
}

// Compare notes what is there now and was not then. What is just ending gets a
// moment to end.
func (b *baseline) Compare(ctx context.Context, r *nodeproto.EndReport) {
	for pause := 20 * time.Microsecond; ; pause *= 2 {
		r.Goroutines = r.Goroutines[:0]
		for _, g := range stack.Goroutines() {
			if !b.goroutines[g.ID] && !isOurs(g) {
				r.Goroutines = append(r.Goroutines, describeGoroutine(g))
			}
		}
		r.Listeners = difference(sockets(), b.sockets)
		r.Children = difference(children(), b.children)
		ended := forked()
		if len(r.Children) == 0 && ended != b.forked {
			r.Children = difference(orphans(), b.children)
		}
		if len(r.Children) == 0 {
			b.forked = ended
		}
		if r.Clean() || pause > 50*time.Millisecond || ctx.Err() != nil {
			break
		}
		time.Sleep(pause)
	}
	// Only what is new is worth describing: the kernel's list of sockets takes
	// milliseconds to read.
	inodes := r.Listeners
	r.Listeners = nil
	for _, inode := range inodes {
		if text, listens := describeSocket(inode); listens {
			r.Listeners = append(r.Listeners, text)
		} else {
			r.Connections = append(r.Connections, text)
		}
	}
	for i, pid := range r.Children {
		r.Children[i] = describeChild(pid)
	}
}

// difference is what is there now and was not then, by id.
func difference(now []string, then map[string]bool) (more []string) {
	for _, id := range now {
		if !then[id] {
			more = append(more, id)
		}
	}
	return more
}

const (
	controlChannel stack.Symbol = "wire"
	callFrame      stack.Symbol = "node.(*nodeSide).call"
)

// isOurs recognises the goroutines that serve the control channel. They come and go
// with requests. One that the test's code has started may be in there, too, at a
// barrier, and goes on after it.
func isOurs(g stack.Goroutine) bool { return g.Creator.Within(controlChannel) && !g.In(callFrame) }

// describeGoroutine is where a goroutine is and who started it, in one line.
func describeGoroutine(g stack.Goroutine) string {
	text := strings.TrimSuffix(g.Lines[0], ":")
	if len(g.Frames) > 0 {
		text += " in " + g.Frames[0].Function
	}
	if g.Creator.Function != "" {
		text += fmt.Sprintf(", started by %s (%s)", g.Creator.Function, g.Creator.Position())
	}
	return text
}
