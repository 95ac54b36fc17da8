// Server is a key-value store on dragonboat, with its data in the current directory.
//
//	GET /get?key=K   a linearizable read
//	POST /write      {"Key": K, "Value": V, "Old": O}; the answer is whether it has written
//	POST /snapshot   takes a snapshot of this replica, and compacts its log
//	POST /transfer   asks for a new leader: this server, or the next if this one leads
//	GET /digest      of this replica
//	GET /status      the leader and its term, as far as this server knows
//
// Answers are JSON. Status 503 means that the request has certainly had no effect.
package main

import (
	"context"
	"encoding/json"
	"errors"
	"flag"
	"io"
	"log"
	"net/http"
	"strings"
	"sync/atomic"
	"time"

	"github.com/lni/dragonboat/v3"
	"github.com/lni/dragonboat/v3/config"
	"github.com/lni/dragonboat/v3/raftio"
)

const shard = 1

func main() {
	var leader leadership
	host := config.NodeHostConfig{NodeHostDir: "data", RTTMillisecond: 20, RaftEventListener: &leader}
	// The defaults are for thousands of shards, and take gigabytes.
	host.Expert.Engine = config.EngineConfig{ExecShards: 1, CommitShards: 1, ApplyShards: 1, SnapshotShards: 2, CloseShards: 1}
	host.Expert.LogDB = config.GetTinyMemLogDBConfig()
	host.Expert.LogDB.Shards = 1
	replica := config.Config{ClusterID: shard, ElectionRTT: 10, HeartbeatRTT: 1}
	client := flag.String("client", "", "the address to serve clients at")
	members := flag.String("members", "", "the Raft addresses of all members, with commas")
	flag.StringVar(&host.ListenAddress, "raft", "", "the address to serve other members at")
	flag.Uint64Var(&replica.NodeID, "id", 1, "this server's place among the members, from 1")
	flag.Uint64Var(&replica.SnapshotEntries, "snapshot-every", 0, "entries between snapshots")
	flag.Uint64Var(&replica.CompactionOverhead, "keep", 0, "entries to keep before a snapshot")
	flag.BoolVar(&replica.CheckQuorum, "check-quorum", false, "a leader without a quorum steps down")
	flag.Parse()
	addrs := make(map[uint64]string)
	for i, addr := range strings.Split(*members, ",") {
		addrs[uint64(i+1)] = addr
	}
	host.RaftAddress = addrs[replica.NodeID]

	nh, err := dragonboat.NewNodeHost(host)
	if err != nil {
		log.Fatal(err)
	}
	if err := nh.StartCluster(addrs, false, newStore, replica); err != nil {
		log.Fatal(err)
	}
	handle("GET /get", func(ctx context.Context, r *http.Request) (any, error) {
		return nh.SyncRead(ctx, shard, r.FormValue("key"))
	})
	handle("POST /write", func(ctx context.Context, r *http.Request) (any, error) {
		entry, err := io.ReadAll(r.Body)
		if err != nil {
			return nil, err
		}
		result, err := nh.SyncPropose(ctx, nh.GetNoOPSession(shard), entry)
		return result.Value == 1, err
	})
	handle("POST /snapshot", func(ctx context.Context, _ *http.Request) (any, error) {
		return nh.SyncRequestSnapshot(ctx, shard, dragonboat.DefaultSnapshotOption)
	})
	handle("POST /transfer", func(context.Context, *http.Request) (any, error) {
		to := replica.NodeID
		if info := leader.Load(); info != nil && info.LeaderID == to {
			to = to%uint64(len(addrs)) + 1
		}
		return nil, nh.RequestLeaderTransfer(shard, to)
	})
	handle("GET /digest", func(context.Context, *http.Request) (any, error) { return nh.StaleRead(shard, digest{}) })
	handle("GET /status", func(context.Context, *http.Request) (any, error) { return leader.Load(), nil })
	log.Fatal(http.ListenAndServe(*client, nil))
}

func handle(pattern string, f func(context.Context, *http.Request) (any, error)) {
	http.HandleFunc(pattern, func(w http.ResponseWriter, r *http.Request) {
		ctx, cancel := context.WithTimeout(r.Context(), 2*time.Second) // dragonboat requires a deadline
		defer cancel()
		switch answer, err := f(ctx, r); {
		case err == nil:
			json.NewEncoder(w).Encode(answer)
		case errors.Is(err, dragonboat.ErrClusterNotReady), errors.Is(err, dragonboat.ErrSystemBusy):
			http.Error(w, err.Error(), http.StatusServiceUnavailable)
		default:
			http.Error(w, err.Error(), http.StatusInternalServerError)
		}
	})
}

// leadership holds the latest information about the leader.
type leadership struct {
	atomic.Pointer[raftio.LeaderInfo]
}

func (l *leadership) LeaderUpdated(info raftio.LeaderInfo) { l.Store(&info) }
