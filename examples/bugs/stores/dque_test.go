package stores

import (
	"encoding/binary"
	"os"
	"path/filepath"
	"testing"

	"github.com/joncrlsn/dque"

	"github.com/distkit/dist"
	"github.com/distkit/dist/explore"
)

const (
	dqueFile    = "q/0000000000001.dque"
	dqueSymptom = "error reading gob data"
)

type dqueItem struct{ Value []byte }

func openDque(dir string) (*dque.DQue, error) {
	return dque.NewOrOpen("q", dir, 100, func() any { return new(dqueItem) })
}

type dqueStore struct{}

func (dqueStore) open(dir string) (kv, error) {
	q, err := openDque(dir)
	if err != nil {
		return kv{}, err
	}
	records, err := drainCopy(dir)
	return logOf(records, func(value []byte) error { return q.Enqueue(&dqueItem{value}) }, q.Close), err
}

// drainCopy returns the items of a queue, which can only be read by removing them.
func drainCopy(dir string) (records [][]byte, _ error) {
	scratch, err := os.MkdirTemp("", "dque")
	if err != nil {
		return nil, err
	}
	defer os.RemoveAll(scratch)
	if err := os.CopyFS(scratch, os.DirFS(dir)); err != nil {
		return nil, err
	}
	q, err := openDque(scratch)
	if err != nil {
		return nil, err
	}
	defer q.Close()
	if err := q.TurboOn(); err != nil { // the copy needs no syncs
		return nil, err
	}
	for range q.Size() {
		item, err := q.Dequeue()
		if err != nil {
			return nil, err
		}
		records = append(records, item.(*dqueItem).Value)
	}
	return records, nil
}

// trimmedDque is the control: it cuts off an incomplete record before dque reads the file.
type trimmedDque struct{}

func (trimmedDque) open(dir string) (kv, error) {
	const header = 4 // the length of the body
	name := filepath.Join(dir, dqueFile)
	data, _ := os.ReadFile(name) // a new queue has no file
	rest := data
	for len(rest) >= header {
		size := header + int(binary.LittleEndian.Uint32(rest))
		if size > len(rest) {
			break
		}
		rest = rest[size:]
	}
	if len(rest) > 0 {
		if err := os.Truncate(name, int64(len(data)-len(rest))); err != nil {
			return kv{}, err
		}
	}
	return dqueStore{}.open(dir)
}

// dque writes the length of a record and its body in two calls, and rejects a file that ends between them.
//
//dist:nodes=2
func TestDque(t *testing.T) {
	c := dist.Require(t)
	explore.Crashes(expect(t, finding{"kill", dqueSymptom, both}), c.Node(0), addShort[dqueStore], reread[dqueStore])
	explore.Crashes(t, c.Node(1), addShort[trimmedDque], reread[trimmedDque])
}

func TestDqueWithoutDist(t *testing.T) {
	confirm[dqueStore, trimmedDque](t, dqueFile, dqueSymptom, func(int) []byte { return binary.LittleEndian.AppendUint32(nil, 50) })
}
