package crashstate

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/distkit/dist/internal/cluster/disk/fileop"
)

const root = 1

var snapshot = []fileop.Op{{Kind: fileop.Root, File: root, Meta: fileop.Meta{Mode: fileop.TypeDir | 0o700}}}

func create(file uint64, name string) fileop.Op {
	return fileop.Op{Kind: fileop.Create, Dir: root, Name: name, File: file, Meta: fileop.Meta{Mode: fileop.TypeRegular | 0o600}}
}

func write(file uint64, off int64, b byte, n int) fileop.Op {
	return fileop.Op{Kind: fileop.Write, File: file, Off: off, Data: bytes.Repeat([]byte{b}, n)}
}

func timeline(t *testing.T, ops ...fileop.Op) *Timeline {
	t.Helper()
	tl, err := replay(snapshot, ops, nil)
	if err != nil {
		t.Fatal(err)
	}
	return tl
}

func (c content) flat() []byte {
	b := make([]byte, c.size)
	for number, block := range c.blocks(0) {
		copy(b[number*blockSize:][:len(block.data)], block.data) // panics if data lie beyond the size
	}
	return b
}

func (tree Tree) flat() map[string]string {
	files := make(map[string]string)
	for _, e := range tree[1:] {
		if files[e.path] = string(e.content.flat()); e.link != "" {
			files[e.path] = files[e.link]
		}
	}
	return files
}

func resized(b []byte, size int) []byte {
	return append(slices.Clone(b[:min(size, len(b))]), make([]byte, max(0, size-len(b)))...)
}

// A plainFile is the oracle's file: whole copies, and no sharing.
type plainFile struct {
	since [][]byte // all contents since the last sync, the durable one first
}

func (f *plainFile) now() []byte { return f.since[len(f.since)-1] }

// A moment is the oracle's directory at a position.
type moment struct {
	names []map[string]uint64 // all since the last sync
	files map[uint64]plainFile
}

func (m moment) dir(names int, data func(plainFile) []byte) map[string]string {
	files := make(map[string]string)
	for name, file := range m.names[names] {
		files[name] = string(data(m.files[file]))
	}
	return files
}

// draw returns random ops, and the oracle's directory before each and after the last.
func draw(r *rand.Rand, n int) (ops []fileop.Op, moments []moment) {
	m := moment{[]map[string]uint64{{}}, map[uint64]plainFile{}}
	for len(ops) < n {
		before := m
		m.files = maps.Clone(m.files)
		names := maps.Clone(m.names[len(m.names)-1])
		a, b := string(rune('a'+r.IntN(3))), string(rune('a'+r.IntN(3)))
		id := names[a]
		f, op := m.files[id], fileop.Op{File: id, Dir: root, NewDir: root, Name: a, NewName: b}
		var data []byte
		switch choice := r.IntN(16); {
		case id == 0:
			id = uint64(len(ops) + 2)
			op, names[a], f = create(id, a), id, plainFile{[][]byte{{}}}
		case choice < 7:
			off := len(f.now())
			if choice < 4 {
				off = r.IntN(off + 600)
			}
			op = write(id, int64(off), byte(len(ops)+1), 1+r.IntN(6000))
			data = resized(f.now(), max(len(f.now()), off+len(op.Data)))
			copy(data[off:], op.Data)
		case choice == 7:
			op.Kind, op.Size = fileop.Truncate, int64(r.IntN(9000))
			if data = resized(f.now(), int(op.Size)); len(data) == len(f.now()) {
				data = nil
			}
		case choice == 8:
			op.Kind, op.Off, op.Len = fileop.Allocate, int64(r.IntN(9000)), int64(1+r.IntN(5000))
			op.Size = op.Off + op.Len
			data = resized(f.now(), max(len(f.now()), int(op.Size)))
			clear(data[op.Off:op.Size])
		case choice < 11:
			op.Kind, f, m.names = fileop.Sync, plainFile{since: [][]byte{f.now()}}, []map[string]uint64{names}
		case choice == 11:
			op.Kind = fileop.Remove
			delete(names, a)
		case choice == 12 && names[b] == 0:
			op.Kind, op.Name, names[b] = fileop.Link, b, id
		case choice == 13 && names[b] != id:
			op.Kind, names[b] = fileop.Rename, id
			delete(names, a)
		case choice == 14 && names[b] != 0:
			op.Kind, names[a], names[b] = fileop.Exchange, names[b], id
		default:
			op = fileop.Op{Kind: fileop.Ack}
		}
		if data != nil {
			f = plainFile{since: append(slices.Clip(f.since), data)}
		}
		m.files[id], m.names = f, append(slices.Clip(m.names), names)
		ops, moments = append(ops, op), append(moments, before)
	}
	return ops, append(moments, m)
}

// possible reports whether a power failure can leave a file: its size is a size that the file has had, or lies
// between two such sizes at a sector boundary, and each block is a block that the file has had. An append is
// never there without its data.
func (f plainFile) possible(got []byte) bool {
	sized := false
	for i, v := range f.since {
		sized = sized || len(got) == len(v) || i > 0 && len(got)%sectorSize == 0 && len(f.since[i-1]) < len(got) && len(got) < len(v)
	}
	for off := 0; off < len(got); off += blockSize {
		end := min(off+blockSize, len(got))
		if !slices.ContainsFunc(f.since, func(v []byte) bool { return len(v) >= end && bytes.Equal(v[off:end], got[off:end]) }) {
			return false
		}
	}
	return sized
}

func TestModelsAgainstOracle(t *testing.T) {
	now, durable := func(f plainFile) []byte { return f.now() }, func(f plainFile) []byte { return f.since[0] }
	seen := make(map[Model]int)
	for seed := range uint64(30) {
		ops, moments := draw(rand.New(rand.NewPCG(seed, 0)), 30)
		tl := timeline(t, ops...)
		states, _ := tl.States(t.Context(), seed)
		if again, _ := timeline(t, ops...).States(t.Context(), seed); !reflect.DeepEqual(states, again) {
			t.Fatalf("seed %d: the states differ between two runs", seed)
		}
		type key struct {
			dir  uint64
			acks int
		}
		tried := make(map[key]State)
		for _, s := range states {
			seen[s.Model]++
			tree, m := tl.Tree(s), moments[tl.points[s.Point-1].pos]
			if _, twice := tried[key{tree.Hash(), s.Acks}]; twice {
				t.Fatalf("seed %d: %+v is tried twice", seed, s)
			}
			tried[key{tree.Hash(), s.Acks}] = s
			got := tree.flat()
			if s.Model == Unrelated { // ext4 cannot leave it
				continue
			}
			if !slices.ContainsFunc(m.names, func(names map[string]uint64) bool {
				return maps.EqualFunc(names, got, func(id uint64, data string) bool { return m.files[id].possible([]byte(data)) })
			}) && s.Model != Torn { // which tears blocks, too
				t.Fatalf("seed %d: no crash leaves %+v", seed, s)
			}
		}
		for i, p := range tl.points {
			m := moments[p.pos]
			last := len(m.names) - 1
			for model, want := range map[Model]map[string]string{Kill: m.dir(last, now), Power: m.dir(0, durable), Names: m.dir(last, durable)} {
				tree := tl.Tree(State{Crash: Crash{i + 1, model}})
				if !maps.Equal(tree.flat(), want) {
					t.Fatalf("seed %d: model %v at point %d differs from the oracle", seed, model, i+1)
				}
				s, ok := tried[key{tree.Hash(), p.acks}]
				if !ok { // then it is there when the next Ack returns
					s, ok = tried[key{tree.Hash(), p.acks + 1}]
				}
				if !ok || !maps.Equal(tl.Tree(s).flat(), want) {
					t.Fatalf("seed %d: model %v at point %d, with %d Acks, is not covered by %+v", seed, model, i+1, p.acks, s)
				}
			}
		}
		if first := states[0]; first.Acks != tl.Acks || tl.Tree(first).Hash() != tl.Tree(tl.Final()).Hash() {
			t.Fatalf("seed %d: the first state, %+v, is not the final one", seed, first)
		}
	}
	if len(seen) != int(Unrelated)+1 {
		t.Errorf("only these models were drawn: %v", seen)
	}
}

// shape shows a file as its runs of equal bytes.
func shape(data string) (text string) {
	for data != "" {
		n := len(data) - len(bytes.TrimLeft([]byte(data), data[:1]))
		text, data = text+fmt.Sprintf("%d%c", n, max(data[0], '.')), data[n:]
	}
	return text
}

// All that a power failure can leave after some ops, and nothing else.
func TestReorder(t *testing.T) {
	sync := fileop.Op{Kind: fileop.Sync, File: 2}
	for _, tt := range []struct {
		name string
		ops  []fileop.Op // after file f has been created and synced
		want []string
	}{
		{"appends", []fileop.Op{write(2, 0, 'a', 300), write(2, 300, 'b', 300)},
			[]string{"f:", "f:300a", "f:300a212b", "f:300a300b"}},
		{"overwrites", []fileop.Op{write(2, 0, 'a', 8192), sync, write(2, 0, 'b', 8192)},
			[]string{"f:4096a4096b", "f:4096b4096a", "f:8192a", "f:8192b"}},
		{"an overwrite and a truncation", []fileop.Op{write(2, 0, 'a', 20), sync, write(2, 0, 'b', 10), {Kind: fileop.Truncate, File: 2, Size: 10}},
			[]string{"f:10a", "f:10b", "f:10b10a", "f:20a"}},
		{"no stale data after a truncation", []fileop.Op{write(2, 0, 'a', 20), sync, {Kind: fileop.Truncate, File: 2}, write(2, 0, 'b', 10)},
			[]string{"f:", "f:10b", "f:20a"}},
		{"an append needs the names before it", []fileop.Op{create(3, "g"), write(2, 0, 'a', 10)},
			[]string{"f:", "f:10ag:", "f:g:"}},
		{"an overwrite does not", []fileop.Op{write(2, 0, 'a', 10), sync, create(3, "g"), write(2, 0, 'b', 10)},
			[]string{"f:10a", "f:10ag:", "f:10b", "f:10bg:"}},
		{"O_SYNC syncs its own block", []fileop.Op{write(2, 0, 'a', 10), write(2, 4096, 'b', 10), {Kind: fileop.Sync, File: 2, Off: 4096, Len: 10}},
			[]string{"f:10a4086.10b", "f:4096.10b"}},
	} {
		tl := timeline(t, append([]fileop.Op{create(2, "f"), sync}, tt.ops...)...)
		got := make(map[string]bool)
		for seed := range uint64(500) {
			files, text := tl.Tree(State{Crash: Crash{tl.Points(), Reorder}, seed: seed + 1}).flat(), ""
			for _, name := range slices.Sorted(maps.Keys(files)) {
				text += name + ":" + shape(files[name])
			}
			got[text] = true
		}
		if got := slices.Sorted(maps.Keys(got)); !slices.Equal(got, tt.want) {
			t.Errorf("%s: got %q, want %q", tt.name, got, tt.want)
		}
	}
}

// A write is torn as a whole, although the kernel has cut it in two.
func TestTorn(t *testing.T) {
	second := write(2, 4096, 'b', 1000)
	second.Joined = true
	tl := timeline(t, create(2, "f"), write(2, 0, 'a', 4096), second)
	var got []string
	for _, at := range tl.tears(3, rand.New(rand.NewPCG(1, 1)))[:2] {
		got = append(got, shape(tl.Tree(State{Crash: Crash{tl.Points(), Torn}, tear: at}).flat()["f"]))
	}
	if want := []string{"512a", "4096a512b"}; !slices.Equal(got, want) || tl.Operations != 2 {
		t.Errorf("got %q of %d operations, want %q of 2", got, tl.Operations, want)
	}
}

// No kill is claimed where a mapped page may have been dirty.
func TestLate(t *testing.T) {
	for trace, want := range map[string]string{
		// o: an operation, m: a mapped page arrives, (): a flush, a: an Ack. The result has a letter for each point.
		"o()a()o()":     "kkkk",
		"oo(m)a()o()":   "--kkk",
		"o()a()om()":    "kk-k",
		"o()a(m)o()a()": "k-kkk", // another goroutine may have stored before the Ack
		"(o)o(m)":       "--k",   // a flush says nothing of a point within it
	} {
		ops := []fileop.Op{create(2, "")}
		for _, c := range trace {
			kind := map[rune]fileop.Kind{'m': fileop.Write, '(': fileop.Flushing, ')': fileop.Flushed, 'a': fileop.Ack}[c]
			ops = append(ops, fileop.Op{Kind: kind, File: 2, Mapped: c == 'm', Joined: c == 'm'})
		}
		got := ""
		for _, p := range timeline(t, ops...).points[1:] {
			got += map[bool]string{true: "-", false: "k"}[p.late]
		}
		if got != want {
			t.Errorf("%s: got %s, want %s", trace, got, want)
		}
	}
}

func TestContentAcrossChunks(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 2))
	var c content
	var want []byte
	for i := range 200 {
		before, old := c, want
		if off, n := r.IntN(3*chunkBlocks*blockSize), r.IntN(3*blockSize); i%10 == 0 {
			c, want = c.truncate(int64(off)), resized(want, off)
		} else {
			data := bytes.Repeat([]byte{byte(i % 3)}, n+1)
			c, want = c.write(int64(off), data), resized(want, max(len(want), off+len(data)))
			copy(want[off:], data)
		}
		if !bytes.Equal(c.flat(), want) || !bytes.Equal(before.flat(), old) || !c.equal(content{}.write(0, want)) {
			t.Fatalf("after step %d, the content, its predecessor or its hash is wrong", i)
		}
		var p patch
		for _, number := range diff(before, c) {
			p = append(p, replacement{number, c.block(number)})
		}
		if before.with(p).sum != c.sum {
			t.Fatalf("after step %d, diff misses a block", i)
		}
	}
}

func TestUnusableRecord(t *testing.T) {
	for _, r := range []fileop.Record{
		{Before: snapshot, After: snapshot, Ops: []fileop.Op{create(2, "f")}},
		{Before: snapshot, After: snapshot, Ops: []fileop.Op{{Kind: fileop.Remove, Dir: root, Name: "f"}}},
	} {
		if _, err := New(r, nil); !errors.Is(err, errOutside) {
			t.Errorf("%+v: got %v", r.Ops, err)
		}
	}
	var start, one bytes.Buffer
	for b, kind := range map[*bytes.Buffer]fileop.Kind{&start: fileop.End, &one: fileop.Other} {
		w := fileop.NewWriter(b)
		w.Add(fileop.Op{Kind: kind})
		w.Flush()
	}
	r, err := fileop.Parse(append(start.Bytes(), bytes.Repeat(one.Bytes(), 2*fileop.MaxOperations)...))
	if err == nil || !strings.Contains(err.Error(), "limit") || len(r.Ops) > fileop.MaxOperations {
		t.Errorf("too many operations: got %v after decoding %d", err, len(r.Ops))
	}
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	if _, err := timeline(t).States(ctx, 1); err == nil {
		t.Error("States goes on after its context has ended")
	}
}
