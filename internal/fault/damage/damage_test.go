//go:build linux || darwin

package damage

import (
	"bytes"
	"errors"
	"fmt"
	"math/bits"
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"syscall"
	"testing"
	"time"
)

func must(t *testing.T, errs ...error) {
	t.Helper()
	if err := errors.Join(errs...); err != nil {
		t.Fatal(err)
	}
}

func text(n int) []byte { return bytes.Repeat([]byte("x"), n) }

func open(t *testing.T, dir string) *Dir {
	t.Helper()
	d, err := Open(dir, func(string) bool { return true })
	must(t, err)
	t.Cleanup(func() { d.Close() })
	return d
}

func full(name string, size int64) File {
	return File{Name: name, Size: size, Data: []Extent{{0, size}}}
}

func TestData(t *testing.T) {
	for name, test := range map[string]struct {
		writes map[int64][]byte
		size   int64
		want   []Extent
	}{
		"empty":                {nil, 0, nil},
		"small":                {map[int64][]byte{0: text(5)}, 5, []Extent{{0, 5}}},
		"large":                {map[int64][]byte{0: text(600_000)}, 600_000, []Extent{{0, 600_000}}},
		"ends in a few zeros":  {map[int64][]byte{0: text(4090)}, 4200, []Extent{{0, 4200}}},
		"padded with zeros":    {map[int64][]byte{0: text(300), 300: make([]byte, 20_000)}, 20_300, []Extent{{0, 300}}},
		"sparse":               {map[int64][]byte{0: text(300), 1 << 30: text(7)}, 2 << 30, []Extent{{0, 300}, {1 << 30, 1<<30 + 7}}},
		"nothing but zeros":    {map[int64][]byte{0: make([]byte, 100)}, 100, []Extent{{0, 100}}},
		"nothing but one hole": {nil, 2 << 30, nil},
	} {
		t.Run(name, func(t *testing.T) {
			dir := t.TempDir()
			f, err := os.Create(dir + "/f")
			must(t, err)
			for at, data := range test.writes {
				_, err := f.WriteAt(data, at)
				must(t, err)
			}
			must(t, f.Truncate(test.size), f.Close())
			if got := open(t, dir).Files[0].Data; !reflect.DeepEqual(got, test.want) {
				t.Errorf("the data is %v, want %v", got, test.want)
			}
		})
	}
}

// Less than a block of zeros may be the end of a record, so it counts as data.
func TestTruncateZeros(t *testing.T) {
	dir := t.TempDir()
	must(t, os.WriteFile(dir+"/f", append(text(5000), make([]byte, 3192)...), 0o600))
	for n, want := range map[int64]string{
		100:  "f at offset 8092 (100 bytes removed, only zeros: they may be padding, which starts at offset 5000)",
		3192: "f at offset 5000 (3192 bytes removed, only zeros: they may be padding, which starts at offset 5000)",
		3193: "f at offset 4999 (3193 bytes removed)",
	} {
		if p, err := Truncate(open(t, dir).Files, n, nil, 1); err != nil || p.String() != want {
			t.Errorf("got %v, %v; want %s", p, err, want)
		}
	}
}

func TestFlipBitsChooses(t *testing.T) {
	files := []File{{Name: "empty"}, {Name: "sparse", Size: 1 << 40, Data: []Extent{{0, 1}, {1 << 30, 1<<30 + 2}}}, full("plain", 3), full("zeros", 100)}
	files[3].Blank = true
	seen := make(map[string]bool)
	for seed := range uint64(500) {
		n := int64(seed%24 + 1)
		p, err := FlipBits(files, n, nil, seed)
		again, _ := FlipBits(files, n, nil, seed)
		if must(t, err); !reflect.DeepEqual(p, again) || p.Hits() != n {
			t.Fatalf("seed %d, %d bits: %v, then %v", seed, n, p, again)
		}
		for i, bit := range p.Bits {
			if seen[fmt.Sprint(p.File, " ", bit/8)] = true; i > 0 && bit <= p.Bits[i-1] {
				t.Fatalf("seed %d: the bits are not distinct: %v", seed, p.Bits)
			}
		}
	}
	if got, want := fmt.Sprint(seen), "map[plain 0:true plain 1:true plain 2:true sparse 0:true sparse 1073741824:true sparse 1073741825:true]"; got != want {
		t.Errorf("the bytes were %s, want %s", got, want)
	}
	if p, err := FlipBits(files, 16, new(int64(50)), 1); err != nil || p.File != "sparse" || p.Bits[0] != 400 || p.Bits[15] != 415 {
		t.Errorf("at an offset: %v, %v", p, err)
	}
	if p, err := FlipBits(files, 25, nil, 1); err != nil || p.File != "zeros" {
		t.Errorf("where only zeros are enough: %v, %v", p, err)
	}
	for _, offset := range []*int64{nil, new(int64(3)), new(int64(1<<63 - 1))} {
		if p, err := FlipBits(files[2:3], 25, offset, 1); !errors.Is(err, ErrNoFile) || !strings.Contains(err.Error(), "plain (3 of 3 bytes") {
			t.Errorf("beyond the file: %v, %v", p, err)
		}
	}
}

func TestTruncateChooses(t *testing.T) {
	preallocated := File{Name: "wal/10.log", Size: 64 << 20, Data: []Extent{{0, 300}}}
	for _, test := range []struct {
		files  []File
		n      int64
		offset *int64
		want   string
	}{
		{[]File{full("f", 300)}, 100, nil, "f at offset 200 (100 bytes removed)"},
		{[]File{full("f", 30)}, 100, nil, "f at offset 0 (30 bytes removed)"},
		{[]File{full("f", 300)}, 0, new(int64(7)), "f at offset 7 (293 bytes removed)"},
		{[]File{full("f", 300)}, 2, new(int64(7)), "f at offset 5 (295 bytes removed)"},
		{[]File{full("f", 300)}, 0, new(int64(300)), "no file to damage"},
		{[]File{{Name: "empty"}}, 1, nil, "no file to damage"},
		{[]File{preallocated, {Name: "wal/11.log"}, full("wal/9.log", 500)}, 100, nil, "wal/10.log at offset 200 (100 bytes removed)"},
		{[]File{full("wal.1", 9), full("wal.2", 9)}, 1, nil, "wal.2 at offset 8 (1 byte removed)"},
	} {
		for seed := range uint64(10) {
			p, err := Truncate(test.files, test.n, test.offset, seed)
			if got := fmt.Sprint(p, err); !strings.Contains(got, test.want) {
				t.Fatalf("got %s, want %s", got, test.want)
			}
		}
	}
	seen := make(map[string]bool)
	for seed := range uint64(100) {
		p, _ := Truncate([]File{full("a", 9), full("b", 9), full("x/1.blk", 9), full("x/1.idx", 9), full("y/1.blk", 9)}, 1, nil, seed)
		seen[p.File] = true
	}
	if len(seen) != 5 {
		t.Errorf("of five files that are no segments of one log, seeds choose only %v", seen)
	}
}

// Under root this does not show that permissions are overcome; an ordinary user's run does.
func TestApply(t *testing.T) {
	for _, mode := range []os.FileMode{0o644, 0o400, 0} {
		dir := t.TempDir()
		name := filepath.Join(dir, "f")
		future := time.Now().Add(time.Hour) // stands for a write within the same tick of the kernel's clock
		must(t, os.WriteFile(name, text(1000), mode), os.Chtimes(name, future, future))
		if os.Geteuid() == 0 {
			must(t, os.Chown(name, 65534, 65534))
		}
		before, err := os.Stat(name)
		must(t, err)
		d := open(t, dir)
		flip, err := FlipBits(d.Files, 3000, new(int64(0)), 1)
		must(t, err, d.Apply(flip), d.Apply(Plan{File: "f", Size: 900}))
		after, err := os.Stat(name)
		if must(t, err); after.Mode() != mode&before.Mode() || !after.ModTime().After(future) || after.Sys().(*syscall.Stat_t).Uid != before.Sys().(*syscall.Stat_t).Uid {
			t.Errorf("mode %v: the file has become %+v", mode, after)
		}
		must(t, os.Chmod(name, 0o600))
		data, err := os.ReadFile(name)
		flipped := 0
		for _, b := range data {
			flipped += bits.OnesCount8(b ^ 'x')
		}
		if must(t, err); flipped != 3000 || len(data) != 900 {
			t.Errorf("mode %v: %d bits of %d bytes differ", mode, flipped, len(data))
		}
	}
}

func TestStaysInside(t *testing.T) {
	outside, dir := t.TempDir(), t.TempDir()
	must(t,
		os.WriteFile(outside+"/secret", text(10), 0o600),
		os.Symlink(outside+"/secret", dir+"/file"), os.Symlink(outside, dir+"/dir"), os.Symlink("..", dir+"/up"), os.Symlink("loop", dir+"/loop"),
		os.Link(outside+"/secret", dir+"/hard"), os.Link(outside+"/secret", dir+"/hard2"), syscall.Mkfifo(dir+"/fifo", 0o600),
		os.Symlink(outside, outside+"/root"))
	all := func(string) bool { return true }
	_, err := Open(dir, all)
	for _, want := range []string{"dir (a symbolic link", "file (a symbolic link", "fifo (not a regular file)", "hard (has a hard link outside"} {
		if !errors.Is(err, ErrNoFile) || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %s", err, want)
		}
	}
	if _, err := Open(outside+"/root", all); err == nil || !strings.Contains(err.Error(), "no longer a directory") {
		t.Errorf("a link in place of the directory: %v", err)
	}
	must(t, os.WriteFile(dir+"/own", text(10), 0o600), os.Link(dir+"/own", dir+"/own2"))
	if got, want := open(t, dir).Files, []File{full("own", 10), full("own2", 10)}; !reflect.DeepEqual(got, want) {
		t.Errorf("the files are %v, want %v", got, want)
	}
}
