package inject

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
	"sync"

	"github.com/distkit/dist/internal/cluster/engine"
	"github.com/distkit/dist/internal/cluster/engine/logwatch"
	"github.com/distkit/dist/internal/fault"
)

// failpoints extends the executor of processes with two facts that only a node's log reveals: that a process reached a failpoint,
// even if the process can no longer be queried, and that a failpoint's value has the wrong type.
type failpoints struct {
	processes

	mu    sync.Mutex
	since map[int]int64 // by node: the size of its log before its first failpoint
}

func (f *failpoints) Execute(ctx context.Context, c fault.Change) (fault.Result, error) {
	if c.Op.Kind != fault.Failpoint {
		return f.processes.Execute(ctx, c)
	}
	log, name := f.Info.Nodes[c.Node()].Log, c.Op.Args.Name
	from := engine.LogSize(log)
	f.mu.Lock()
	if _, ok := f.since[c.Node()]; !ok {
		f.since[c.Node()] = from
	}
	f.mu.Unlock()
	r, err := f.processes.Execute(ctx, c)
	r.Witness = func() bool {
		_, found, _ := logwatch.Find(log, new(from), func(line string) bool {
			_, reached, ok := strings.Cut(line, fault.ReachedMark)
			return ok && fault.SameFailpoint(reached, name)
		})
		return found
	}
	return r, err
}

// badType matches what gofail prints instead of running the code of a failpoint.
var badType = sync.OnceValue(func() *regexp.Regexp {
	return regexp.MustCompile(`failpoint: "(.+)" got value (.*) of type "(.+)" but expected type "(.+)"`)
})

func (f *failpoints) Close() error {
	f.mu.Lock()
	defer f.mu.Unlock()
	errs := []error{f.processes.Close()}
	for _, node := range slices.Sorted(maps.Keys(f.since)) {
		n := f.Info.Nodes[node]
		if line, found, _ := logwatch.Find(n.Log, new(f.since[node]), badType().MatchString); found {
			m := badType().FindStringSubmatch(line)
			errs = append(errs, fault.Ineffective(fmt.Errorf("failpoint %s of %s did nothing: it takes a value of type %s, and the terms return %s, of type %s", m[1], n.Name, m[4], m[2], m[3])))
		}
	}
	return errors.Join(errs...)
}
