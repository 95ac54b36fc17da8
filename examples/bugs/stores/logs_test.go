package stores

import (
	"errors"
	"io"
	"path/filepath"
	"testing"

	rosedb "github.com/rosedblabs/wal"
	"github.com/tidwall/wal"
	etcd "go.etcd.io/etcd/server/v3/storage/wal"
	"go.etcd.io/etcd/server/v3/storage/wal/walpb"
	"go.etcd.io/raft/v3/raftpb"
	"go.uber.org/zap"

	"github.com/distkit/dist"
	"github.com/distkit/dist/explore"
)

type tidwallLog struct{}

func (tidwallLog) open(dir string) (kv, error) {
	log, err := wal.Open(dir, nil)
	if err != nil {
		return kv{}, err
	}
	last, err := log.LastIndex()
	records := make([][]byte, last)
	for i := uint64(0); i < last && err == nil; i++ {
		records[i], err = log.Read(i + 1)
	}
	return logOf(records, func(record []byte) error {
		last, _ := log.LastIndex()
		return log.Write(last+1, record)
	}, log.Close), err
}

type roseLog struct{}

func (roseLog) open(dir string) (kv, error) {
	options := rosedb.DefaultOptions
	options.DirPath, options.Sync = dir, true
	log, err := rosedb.Open(options)
	if err != nil {
		return kv{}, err
	}
	var records [][]byte
	for reader := log.NewReader(); err == nil; {
		var record []byte
		record, _, err = reader.Next()
		records = append(records, record)
	}
	if err != io.EOF {
		return kv{}, err
	}
	return logOf(records, func(record []byte) error {
		_, err := log.Write(record)
		return err
	}, log.Close), nil
}

// etcdLog uses the log as etcd does: it repairs a torn tail, and stops at the first error.
type etcdLog struct{}

func (l etcdLog) open(dir string) (kv, error) {
	etcd.SegmentSizeBytes = 16 << 10
	var (
		path, logger = filepath.Join(dir, "wal"), zap.NewNop()
		log          *etcd.WAL
		entries      []*raftpb.Entry
		err          error
	)
	if !etcd.Exist(path) {
		log, err = etcd.Create(logger, path, nil)
	} else if log, err = etcd.Open(logger, path, new(walpb.Snapshot)); err == nil {
		if _, _, entries, err = log.ReadAll(); errors.Is(err, io.ErrUnexpectedEOF) && log.Close() == nil && etcd.Repair(logger, path) {
			return l.open(dir)
		}
	}
	var records [][]byte
	for _, e := range entries {
		records = append(records, e.Data)
	}
	last := uint64(len(entries))
	return logOf(records, func(record []byte) error {
		last++
		if err := log.Save(new(raftpb.HardState), []*raftpb.Entry{{Index: new(last), Data: record}}); err != nil {
			panic(err)
		}
		return nil
	}, log.Close), err
}

//dist:nodes=1
func TestTornTailOfTidwall(t *testing.T) {
	explore.Crashes(expect(t, finding{"subsector", "log corrupt", both}), dist.Require(t).Node(0), addShort[tidwallLog], reread[tidwallLog])
}

//dist:nodes=1
func TestTornTailOfRosedb(t *testing.T) {
	explore.Crashes(expect(t, finding{"subsector", "invalid crc", both}), dist.Require(t).Node(0), addShort[roseLog], reread[roseLog])
}

//dist:nodes=1
func TestEtcdLog(t *testing.T) {
	explore.Crashes(t, dist.Require(t).Node(0), addVaried[etcdLog], reread[etcdLog])
}
