//go:build unix

package main

import (
	"go/ast"
	"go/importer"
	"go/parser"
	"go/token"
	"go/types"
	"io"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

// subject names the sites of each line in its comment.
const subject = "\ufeff" + `package p

import (
	"sync"
	"sync/atomic"
	"time"
)

type Box[T any] struct {
	sync.RWMutex
	n atomic.Int64
	m sync.Map
	pool sync.Pool
}

func (b *Box[T]) Locks(l sync.Locker) {
	b.RLock() // (*Box).Locks: before b.RLock()
	b.RUnlock() // (*Box).Locks: after b.RUnlock()
	l.Lock() // (*Box).Locks: before l.Lock()
	defer l.Unlock() // (*Box).Locks: after deferred l.Unlock()
	if true { b.RLock() } // (*Box).Locks: before b.RLock() #2
	b.pool.Put(time.Now().Add(1))
}

func atomics(b *Box[int]) int64 {
	b.n.Store(b.n.Load() + 1) // atomics: before b.n.Store(b.n.Load() + 1); atomics: after b.n.Load(); atomics: after b.n.Store(b.n.Load() + 1)
	_, ok := b.m.Load(1) // atomics: before b.m.Load(1); atomics: after b.m.Load(1)
	defer b.n.Add(1) // atomics: after deferred b.n.Add(1)
	if ok {
	} else if b.n.Load() > 0 { // atomics: after b.n.Load() #2
	}
	return int64(atomic.LoadInt32(nil)) // atomics: before atomic.LoadInt32(nil); atomics: after atomic.LoadInt32(nil)
}

func variables(plain int32, pointer *atomic.Bool) {
	atomic.StoreInt32(&plain, 1) // variables: before atomic.StoreInt32(&plain, 1); variables: after atomic.StoreInt32(&plain, 1)
	pointer.Store(true) // variables: before pointer.Store(true); variables: after pointer.Store(true)
}

func channels(c chan int, numbers []int) int {
	go func() { close(c) }() // channels: before close(c); channels: after close(c); channels: after go func
	for range numbers {}
	for range c {} // channels: after range c
again:
	select { // channels: before select
	case c <- 1: // channels: after case c <- 1
		break again
	case v, ok := <-c: _, _ = v, ok // channels: after case v, ok := <-c
	default: // channels: after default
	}
	switch {
	case true:
		c <- 2 // channels: before c <- 2; channels: after c <- 2
		fallthrough
	default:
	}
	panic(<-c) // channels: before <-c
}

var global = func(c chan int) int { return <-c } // global: before <-c

//go:nosplit
func bare(mu *sync.Mutex) { mu.Lock() }
`

const hookPath = "github.com/distkit/dist/internal/fault/preempt/hook"

func TestUseTypes(t *testing.T) {
	const importcfg = "packagefile sync=sync.x\npackagefile kv=kv.x\npackagefile kv [kv.test]=kv-test.x\n"
	for compiled, kv := range map[string]string{"server": "kv.x", "kv_test [kv.test]": "kv-test.x", "db_test [db.test]": "kv.x"} {
		got := map[string]string{"sync": "sync.a", "kv": "kv.a", "unlisted": "unlisted.a"}
		useTypes(got, importcfg, compiled)
		if want := map[string]string{"sync": "sync.x", "kv": kv, "unlisted": "unlisted.a"}; !maps.Equal(got, want) {
			t.Errorf("%s gets %v, want %v", compiled, got, want)
		}
	}
}

func TestSites(t *testing.T) {
	out, err := exec.Command("go", "list", "-export", "-deps", "-f={{.ImportPath}}={{.Export}}", hookPath).Output()
	if err != nil {
		t.Fatal(err)
	}
	archives := make(map[string]string)
	for line := range strings.Lines(string(out)) {
		path, file, _ := strings.Cut(strings.TrimSpace(line), "=")
		archives[path] = file
	}
	name := filepath.Join(t.TempDir(), "p.go")
	if err := os.WriteFile(name, []byte(subject), 0o600); err != nil {
		t.Fatal(err)
	}
	texts, err := instrument("p", []string{name}, archives, hookPath)
	if err != nil {
		t.Fatal(err)
	}

	fset := token.NewFileSet()
	f, err := parser.ParseFile(fset, "copy.go", texts[0], 0)
	if err == nil {
		checker := types.Config{Importer: importer.ForCompiler(fset, "gc", func(path string) (io.ReadCloser, error) { return os.Open(archives[path]) })}
		_, err = checker.Check("p", fset, []*ast.File{f}, nil)
	}
	if err != nil {
		t.Fatalf("the result does not compile: %v\n%s", err, texts[0])
	}
	for variable, want := range map[string]int{"&b.n": 3, "&plain": 1, "pointer": 1} {
		if got := strings.Count(string(texts[0]), "hook.Atomic("+variable+")"); got != want {
			t.Errorf("%d atomic operations tell that they are on %s, want %d", got, variable, want)
		}
	}
	got, want := make(map[string]bool), make(map[string]bool)
	ast.Inspect(f, func(n ast.Node) bool {
		if literal, ok := n.(*ast.BasicLit); ok && strings.Contains(literal.Value, "site") {
			description, _ := strconv.Unquote(literal.Value)
			fields, at := strings.Split(description, "\t"), fset.Position(n.Pos())
			// The site of a labeled statement stands before the label.
			if line, _ := strconv.Atoi(fields[4]); at.Filename != name || at.Line != line && !strings.HasSuffix(fields[2], "before select") {
				t.Errorf("%s of line %d has moved to %v", fields[2], line, at)
			}
			got[fields[4]+" "+fields[2]] = true
		}
		return true
	})
	for i, line := range strings.Split(subject, "\n") {
		if m := regexp.MustCompile(` // (.*)`).FindStringSubmatch(line); m != nil {
			for site := range strings.SplitSeq(m[1], "; ") {
				want[strconv.Itoa(i+1)+" p."+site] = true
			}
		}
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("sites (-want +got):\n%s", diff)
	}
}
