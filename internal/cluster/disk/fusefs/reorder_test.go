//go:build linux

package fusefs

import (
	"bytes"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/distkit/dist/internal/cluster/disk/volume"
	"github.com/distkit/dist/internal/testenv"
)

var reorderRounds = flag.Int("reorder-rounds", 40, "power failures of TestReorderModel")

// load reads a directory into a model, with its hard links.
func load(path string, files map[uint64]*thing) *thing {
	info := must(os.Lstat(path))
	if info.IsDir() {
		x := dir()
		for _, e := range must(os.ReadDir(path)) {
			x.names[e.Name()] = load(filepath.Join(path, e.Name()), files)
		}
		return x
	}
	ino := info.Sys().(*syscall.Stat_t).Ino
	if files[ino] == nil {
		files[ino] = &thing{data: must(os.ReadFile(path))}
	}
	return files[ino]
}

// A moment is the state of a model after a call.
type moment struct {
	op    op
	file  *thing // that the call was on
	paths map[string]*thing
	data  map[*thing][]byte
}

func (m *model) moment(o op) moment {
	now := moment{op: o, paths: m.now.all("", map[string]*thing{}), data: make(map[*thing][]byte)}
	for _, x := range now.paths {
		now.data[x] = x.data
	}
	now.file = now.paths[o.Path]
	return now
}

func resized(data []byte, size int) []byte {
	return append(slices.Clone(data), make([]byte, max(0, size-len(data)))...)[:size]
}

// explains returns an error if ext4 cannot leave these files when its journal ends after moment cut. Unlike the disk, it knows
// every version of every file.
func explains(past []moment, cut int, got map[string]*thing) error {
	if !maps.EqualFunc(got, past[cut].paths, func(a, b *thing) bool { return (a.names == nil) == (b.names == nil) }) {
		return errors.New("other names")
	}
	for path, x := range past[cut].paths {
		// base has the last sync and the journal's truncations, the last of them at moment from.
		base, from := past[0].data[x], 0
		for i, m := range past {
			if m.file == x && m.op.Op == "sync" {
				base, from = m.data[x], i
			} else if i <= cut && m.file == x && m.op.Op == "truncate" && len(m.data[x]) != len(past[i-1].data[x]) {
				base, from = resized(base, int(m.op.Len)), i
			}
		}
		data := got[path].data
		size, possible := len(data), len(data) == len(base)
		appended := make(map[int]int) // by block: the first moment at which it has all that size needs
		for i := from + 1; i <= cut; i++ {
			if m, before := past[i], len(past[i-1].data[x]); m.file == x && m.op.Op == "write" && len(m.data[x]) > before {
				off, end := max(before, int(m.op.Off)), len(m.data[x])
				possible = possible || size == end || size%blockSize == 0 && off < size && size < end
				for b := off / blockSize; off < size && b*blockSize < end; b++ {
					appended[b] = i
				}
			}
		}
		if !possible {
			return fmt.Errorf("%s cannot have the size of %s", path, sketch(data))
		}
		for start := 0; start < size; start += blockSize {
			end := min(start+blockSize, size)
			has := func(version []byte) bool { return bytes.Equal(data[start:end], resized(version, end)[start:]) }
			first, isAppend := appended[start/blockSize]
			if !(!isAppend && has(base)) && !slices.ContainsFunc(past[max(from, first):], func(m moment) bool { v, ok := m.data[x]; return ok && has(v) }) {
				return fmt.Errorf("%s cannot have the block at %d of %s", path, start, sketch(data))
			}
		}
	}
	return nil
}

// TestReorderModel makes random calls, cuts the power of a disk that reorders, and looks for a point at which the journal of
// ext4 explains what is left.
func TestReorderModel(t *testing.T) {
	testenv.NeedExtended(t)
	t.Parallel()
	b := newBench(t)
	seed := *firstSeed
	t.Logf("seed %d", seed)
	m := &model{rand: rand.New(rand.NewPCG(seed, 0))}
	survivals := 0
	for round := range *reorderRounds {
		m.now, m.last = load(b.dir, map[uint64]*thing{}), nil
		var ops []op
		past, synced := []moment{m.moment(op{})}, 0
		for i := range 1 + m.rand.IntN(40) {
			o := m.next()
			if ops, past = append(ops, o), append(past, m.moment(o)); o.Op == "sync" && o.Path == "." {
				synced = i + 1
			}
		}
		b.setFaults()
		if round%2 == 0 { // in odd rounds, the writes come before the fault is set
			b.setFaults(volume.Fault{Reorder: true})
		}
		p := b.start("ops", string(must(json.Marshal(ops))))
		if p.Wait(); p.out.Len() > 0 {
			t.Fatalf("round %d: %s", round, &p.out)
		}
		check(b.Await())
		b.setFaults(volume.Fault{Reorder: true})
		lost := must(b.PowerOff(m.rand.Uint64()))
		survivals += len(lost.Survived)
		got := load(b.dir, map[uint64]*thing{}).all("", map[string]*thing{})
		var reasons []error
		for cut := synced; cut < len(past); cut++ {
			reasons = append(reasons, explains(past, cut, got))
		}
		if !slices.Contains(reasons, nil) {
			for i, o := range ops {
				t.Logf("%d: %+v", i+1, o)
			}
			t.Fatalf("round %d: %v\nwith the journal ending after %d and later:\n%v", round, lost, synced, errors.Join(reasons...))
		}
	}
	if survivals == 0 {
		t.Error("nothing unsynced has ever survived")
	}
	if left, _ := os.ReadDir(b.dir + ".removed"); len(left) > 0 {
		t.Errorf("%d files were removed and are still kept", len(left))
	}
}

// TestReorderStates lists all states that a script can leave.
func TestReorderStates(t *testing.T) {
	testenv.NeedExtended(t)
	t.Parallel()
	for _, c := range []struct{ name, synced, script, want string }{
		{"replaced", "write old 0 3 1", "write new 0 3 2; rm old", "old 3×1 | new, old 3×1 | new 3×2, old 3×1 | new | new 3×2"},
		{"renamed over", "write a 0 3 1", "write b 0 3 2; mv b a", "a 3×1 | a 3×1, b | a 3×1, b 3×2 | a | a 3×2"},
		{"appends", "write a 0 3 1", "write a 3 2 2; write a 5 5000 3", "a 3×1 | a 3×1 2×2 | a 3×1 2×2 4091×3 | a 3×1 2×2 5000×3"},
		{"overwrites", "write a 0 8192 1", "write a 0 8192 2", "a 8192×1 | a 4096×2 4096×1 | a 4096×1 4096×2 | a 8192×2"},
		{"truncated, then renamed", "write a 0 3 1", "truncate a 0; mv a b", "a 3×1 | a | b"},
		{"renamed, then appended", "write a 0 3 1", "mv a b; write b 3 1 2", "a 3×1 | b 3×1 | b 3×1 1×2"},
		{"into a hole", "truncate a 4096", "mv a b; write b 0 4096 2", "a 4096×0 | b 4096×0 | b 4096×2"},
		{"punched", "write a 0 8192 1", "punch a 0 4096; write a 0 5 2", "a 8192×1 | a 4096×0 4096×1 | a 5×2 4091×0 4096×1"},
		{"around O_DSYNC", "", "write a 0 4096 1; dsync a 4096 5 2; write a 4101 1 3", "a 4096×0 5×2 | a 4096×1 5×2 | a 4096×0 5×2 1×3 | a 4096×1 5×2 1×3"},
		{"truncated, then another file synced", "write a 0 3 1", "truncate a 1; sync .", "a 1×1"},
	} {
		t.Run(c.name, func(t *testing.T) {
			b := newBench(t)
			b.setFaults(volume.Fault{Reorder: true})
			want, seen := strings.Split(c.want, " | "), make(map[string]bool)
			for seed := uint64(0); len(seen) < len(want) || seed < 4; seed++ {
				check(script(b.dir, "rm old; rm new; rm a; rm b; "+c.synced))
				b.run("script", c.script)
				lost := must(b.PowerOff(seed))
				got := contents(b.dir)
				if seen[got] = true; !slices.Contains(want, got) || seed > 200 {
					t.Fatalf("seed %d leaves %q (%v); seen so far: %v", seed, got, lost, seen)
				}
			}
		})
	}
}

// Data that a failed sync has dropped is not in any page that the kernel would still write back.
func TestReorderAfterFailedSync(t *testing.T) {
	b := newBench(t)
	for seed := range uint64(8) {
		check(script(b.dir, "rm a; write a 0 4096 1"))
		b.setFaults(volume.Fault{Reorder: true}, volume.Fault{Ops: volume.Sync, Errno: syscall.EIO})
		b.mustFail("script", "write a 0 5000 2; sync a", syscall.EIO.Error())
		if lost := must(b.PowerOff(seed)); contents(b.dir) != "a 4096×1" {
			t.Fatalf("seed %d leaves %s; %v", seed, contents(b.dir), lost)
		}
	}
}
