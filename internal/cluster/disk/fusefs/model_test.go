//go:build linux

package fusefs

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/distkit/dist/internal/testenv"
)

// An op is a file system call. The same list of ops is applied to a disk and to a model of it.
type op struct {
	Op       string
	Path, To string
	Off, Len int64
	Fill     byte
}

func init() {
	lives["ops"] = func(arg string) error {
		var all []op
		if err := json.Unmarshal([]byte(arg), &all); err != nil {
			return err
		}
		for i, o := range all {
			if err := o.do(); err != nil {
				return fmt.Errorf("%d: %+v: %w", i, o, err)
			}
		}
		return unix.Kill(os.Getpid(), unix.SIGKILL) // as a node ends
	}
}

func (o op) do() error {
	open := func(flags int, f func(*os.File) error) error {
		file, err := os.OpenFile(o.Path, flags, 0o600)
		if err != nil {
			return err
		}
		return errors.Join(f(file), file.Close())
	}
	switch o.Op {
	case "create":
		return open(os.O_CREATE|os.O_EXCL|os.O_WRONLY, func(*os.File) error { return nil })
	case "write":
		return open(os.O_WRONLY, func(f *os.File) error {
			_, err := f.WriteAt(bytes.Repeat([]byte{o.Fill}, int(o.Len)), o.Off)
			return err
		})
	case "truncate":
		return os.Truncate(o.Path, o.Len)
	case "sync":
		return open(os.O_RDONLY, (*os.File).Sync)
	case "mkdir":
		return os.Mkdir(o.Path, 0o700)
	case "remove":
		return os.Remove(o.Path)
	case "rename":
		return os.Rename(o.Path, o.To)
	case "exchange":
		return unix.Renameat2(unix.AT_FDCWD, o.Path, unix.AT_FDCWD, o.To, unix.RENAME_EXCHANGE)
	case "link":
		return os.Link(o.Path, o.To)
	}
	return errors.New("nobody knows how")
}

// A thing is a file or directory of the model.
type thing struct {
	names   map[string]*thing // of a directory; nil for a file
	data    []byte
	durable []byte
	torn    *op // the last write of all, if it was to this file, and it was not synced
}

// A model is the expected state of a disk.
type model struct {
	now, durable *thing // directories
	last         *thing
	rand         *rand.Rand
}

func dir() *thing { return &thing{names: make(map[string]*thing)} }

// frozen copies directories, not files.
func (x *thing) frozen() *thing {
	if x.names == nil {
		return x
	}
	c := dir()
	for name, y := range x.names {
		c.names[name] = y.frozen()
	}
	return c
}

// all returns the paths below a directory.
func (x *thing) all(path string, m map[string]*thing) map[string]*thing {
	for name, y := range x.names {
		p := filepath.Join(path, name)
		m[p] = y
		y.all(p, m)
	}
	return m
}

// next generates a valid call, and applies it to the model.
func (m *model) next() op {
	all := m.now.all("", map[string]*thing{})
	paths := slices.Sorted(maps.Keys(all))
	pick := func(ok func(path string, x *thing) bool) string {
		var some []string
		for _, p := range paths {
			if ok(p, all[p]) {
				some = append(some, p)
			}
		}
		if len(some) == 0 {
			return ""
		}
		return some[m.rand.IntN(len(some))]
	}
	isFile := func(_ string, x *thing) bool { return x.names == nil }
	at := func(path string) map[string]*thing {
		if d := filepath.Dir(path); d != "." {
			return all[d].names
		}
		return m.now.names
	}
	fresh := func() string {
		d := pick(func(p string, x *thing) bool { return x.names != nil && strings.Count(p, "/") < 3 })
		if m.rand.IntN(2) == 0 {
			d = ""
		}
		for {
			if p := filepath.Join(d, string(rune('a'+m.rand.IntN(20)))); all[p] == nil {
				return p
			}
			if m.rand.IntN(20) == 0 {
				d = ""
			}
		}
	}
	file := pick(isFile)
	for {
		k := m.rand.IntN(100)
		switch {
		case k < 15 || file == "" && k < 50:
			if len(all) > 15 {
				continue
			}
			o := op{Op: "create", Path: fresh()}
			at(o.Path)[filepath.Base(o.Path)] = &thing{}
			return o
		case k < 20:
			if len(all) > 15 {
				continue
			}
			o := op{Op: "mkdir", Path: fresh()}
			at(o.Path)[filepath.Base(o.Path)] = dir()
			return o
		case file == "":
		case k < 45:
			x := all[file]
			o := op{Op: "write", Path: file, Off: m.rand.Int64N(int64(len(x.data)) + 1), Len: 1 + m.rand.Int64N(12000), Fill: byte(1 + m.rand.IntN(255))}
			if m.rand.IntN(5) == 0 {
				o.Off += 5000 // leaves a hole
			}
			x.data = o.apply(x.data)
			if m.last != nil {
				m.last.torn = nil
			}
			x.torn, m.last = &o, x
			return o
		case k < 52:
			x := all[file]
			o := op{Op: "truncate", Path: file, Len: m.rand.Int64N(int64(len(x.data)) + 6000)}
			x.data = append(slices.Clone(x.data), make([]byte, 6000)...)[:o.Len]
			x.torn = nil
			return o
		case k < 62:
			x := all[file]
			x.durable, x.torn = slices.Clone(x.data), nil
			m.durable = m.now.frozen()
			return op{Op: "sync", Path: file}
		case k < 66:
			m.durable = m.now.frozen()
			return op{Op: "sync", Path: "."}
		case k < 75:
			o := op{Op: "remove", Path: pick(func(p string, x *thing) bool { return len(x.names) == 0 })}
			delete(at(o.Path), filepath.Base(o.Path))
			return o
		case k < 85:
			o := op{Op: "rename", Path: pick(func(string, *thing) bool { return true }), To: fresh()}
			if strings.HasPrefix(o.To, o.Path+"/") {
				continue
			}
			at(o.To)[filepath.Base(o.To)] = all[o.Path]
			delete(at(o.Path), filepath.Base(o.Path))
			return o
		case k < 92:
			o := op{Op: "rename", Path: file, To: pick(isFile)}
			if all[o.Path] == all[o.To] { // two names of a file stay
				continue
			}
			at(o.To)[filepath.Base(o.To)] = all[o.Path]
			delete(at(o.Path), filepath.Base(o.Path))
			return o
		case k < 95:
			o := op{Op: "exchange", Path: file, To: pick(func(string, *thing) bool { return true })}
			if strings.HasPrefix(o.Path, o.To+"/") || all[o.Path] == all[o.To] {
				continue
			}
			at(o.To)[filepath.Base(o.To)], at(o.Path)[filepath.Base(o.Path)] = all[o.Path], all[o.To]
			return o
		default:
			o := op{Op: "link", Path: file, To: fresh()}
			at(o.To)[filepath.Base(o.To)] = all[o.Path]
			return o
		}
	}
}

// apply returns a file's contents after a write.
func (o *op) apply(data []byte) []byte {
	data = slices.Clone(data)
	if short := o.Off + o.Len - int64(len(data)); short > 0 {
		data = append(data, make([]byte, short)...)
	}
	copy(data[o.Off:], bytes.Repeat([]byte{o.Fill}, int(o.Len)))
	return data
}

// check compares a directory with what is durable, and returns how much of the last write is there.
func (m *model) check(root string) (torn bool, err error) {
	want := m.durable.all("", map[string]*thing{})
	seen := 0
	err = filepath.WalkDir(root, func(path string, e os.DirEntry, err error) error {
		if err != nil || path == root {
			return err
		}
		seen++
		name, _ := filepath.Rel(root, path)
		x := want[name]
		if x == nil {
			return fmt.Errorf("%s is there", name)
		}
		if e.IsDir() != (x.names != nil) {
			return fmt.Errorf("%s is not what it was", name)
		}
		if e.IsDir() {
			return nil
		}
		got, err := os.ReadFile(path)
		if err != nil || bytes.Equal(got, x.durable) {
			return err
		}
		if o := x.torn; o != nil {
			for end := o.Off/sectorSize*sectorSize + sectorSize; end <= o.Off+o.Len; end += sectorSize {
				part := *o
				part.Len = end - o.Off
				if bytes.Equal(got, part.apply(x.durable)) {
					x.durable, torn = got, true
					return nil
				}
			}
		}
		return fmt.Errorf("%s has %s, and was synced with %s", name, sketch(got), sketch(x.durable))
	})
	if err == nil && seen != len(want) {
		err = fmt.Errorf("of %d names %d are there", len(want), seen)
	}
	return torn, err
}

// sketch shows the runs of equal bytes.
func sketch(b []byte) string {
	var s strings.Builder
	fmt.Fprintf(&s, "%d bytes:", len(b))
	for i := 0; i < len(b); {
		j := i
		for j < len(b) && b[j] == b[i] {
			j++
		}
		fmt.Fprintf(&s, " %d×%d", j-i, b[i])
		i = j
	}
	return s.String()
}

// TestModel makes random calls, cuts the power, and compares what is left with what was synced.
func TestModel(t *testing.T) {
	testenv.NeedExtended(t)
	t.Parallel()
	b := newBench(t)
	seed := *firstSeed
	t.Logf("seed %d", seed)
	m := &model{now: dir(), durable: dir(), rand: rand.New(rand.NewPCG(seed, 0))}
	undone, tears := 0, 0
	for round := range 40 {
		var ops []op
		for range 1 + m.rand.IntN(60) {
			o := m.next()
			if ops = append(ops, o); o.Op == "sync" { // the model takes each sync to commit all names
				ops = append(ops, op{Op: "sync", Path: "."})
			}
		}
		text, err := json.Marshal(ops)
		if err != nil {
			t.Fatal(err)
		}
		p := b.start("ops", string(text))
		p.Wait()
		if p.out.Len() > 0 {
			t.Fatalf("round %d: %s", round, &p.out)
		}
		if err := b.Await(); err != nil {
			t.Fatal(err)
		}
		lost, err := b.PowerOff(m.rand.Uint64())
		if err != nil {
			t.Fatalf("round %d: %v", round, err)
		}
		if len(lost.Files)+len(lost.Names) > 0 {
			undone++
		}
		torn, err := m.check(b.dir)
		if err != nil {
			for i, o := range ops {
				t.Logf("%d: %+v", i, o)
			}
			t.Fatalf("round %d: %v\n%v", round, err, lost)
		}
		if torn {
			tears++
		}
		m.now = m.durable.frozen()
		for _, x := range m.now.all("", map[string]*thing{}) {
			x.data, x.torn = slices.Clone(x.durable), nil
		}
		m.last = nil
	}
	if undone == 0 || tears == 0 {
		t.Errorf("%d power failures undid something, and %d interrupted a write", undone, tears)
	}
	if left, _ := os.ReadDir(b.dir + ".removed"); len(left) > 0 {
		t.Errorf("%d files were removed and are still kept", len(left))
	}
}
