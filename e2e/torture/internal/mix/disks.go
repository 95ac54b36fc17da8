package mix

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"syscall"
	"testing"
	"time"

	"github.com/distkit/dist"
	"github.com/distkit/dist/internal/cluster/disk/volume"
)

func init() { dist.Register(save) }

// save writes text to the node's directory, syncs it, and returns the previous contents.
func save(ctx context.Context, text string) (string, error) {
	name := filepath.Join(dist.Self(ctx).Dir(), "saved")
	before, err := os.ReadFile(name)
	if err != nil && !os.IsNotExist(err) {
		return "", err
	}
	f, err := os.Create(name)
	if err != nil {
		return "", err
	}
	defer f.Close()
	if _, err := f.WriteString(text); err != nil {
		return "", err
	}
	return string(before), f.Sync()
}

// RunDisks injects disk errors, power failures, and crashes at file operations. What a node has saved must survive until the
// node is replaced.
func RunDisks(t *testing.T, c *dist.Cluster) {
	if err := volume.Try(); err != nil {
		t.Skip(err)
	}
	m := &mixer{t, c, Rand(t)}
	has := make([]string, c.Size())
	must := m.must
	for range steps() {
		n := c.Node(m.r.IntN(c.Size()))
		text := time.Duration(m.r.Uint64()).String()
		if got := call(m, n, save, text); got != has[n.Index()] {
			m.wrong("%s had saved %q, and has %q", n.Name(), has[n.Index()], got)
		}
		has[n.Index()] = text
		ctx, cancel := within(t)
		switch m.r.IntN(6) {
		case 0:
			if m.r.IntN(2) == 0 {
				must(n.Disk().Reorder())
			}
			must(n.PowerOff(ctx))
			must(n.Restart(ctx))
		case 1:
			must(n.Kill())
			must(n.Restart(ctx))
		case 2:
			must(n.Disk().Slow(time.Millisecond))
			call(m, n, keep, text)
			must(n.Disk().Heal())
		case 3:
			must(n.Disk().Files("kept").Fail(syscall.EIO))
			if _, err := dist.Call(ctx, n, keep, text); err == nil {
				m.wrong("%s keeps something on a disk that fails", n.Name())
			}
			must(n.Disk().Heal())
		case 4:
			at := n.Disk().Files("kept").At(1 + m.r.IntN(2)) // its creation or truncation, and its write
			must([]func() error{at.Kill, at.PowerOff}[m.r.IntN(2)]())
			_, err := dist.Call(ctx, n, keep, text)
			if err == nil {
				m.wrong("%s has survived a trigger", n.Name())
			} else if lost, ok := errors.AsType[*dist.LostError](err); !ok || lost.Diagnosis != nil {
				m.Fatal(err)
			}
			must(n.Restart(ctx))
		case 5:
			m.replaced(n)
			has[n.Index()] = ""
		}
		cancel()
	}
	Record(t, c)
}
