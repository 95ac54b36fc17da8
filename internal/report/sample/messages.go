package sample

import (
	"cmp"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/distkit/dist/internal/failure/traffic"
)

// LateInstall writes a trial of 16 nodes to an events file, and its messages beside that. Among the heartbeats of ten seconds,
// one request arrives after its retry, and one is lost.
func LateInstall(f *os.File, heartbeats int) error {
	const (
		nodes  = 16
		length = 10 * time.Second
	)
	r := &recorder{enc: json.NewEncoder(f)}
	r.write(line{"schema": "dist.events/1", "start": time.Unix(0, 0)})
	add := func(l line) {
		l["test"] = "TestMove"
		r.write(l)
	}
	add(line{"t": 0, "dur": length, "kind": "test", "outcome": "failed"})
	add(line{"t": time.Second, "dur": 8 * time.Second, "kind": "anomaly", "what": "lost write", "file": "history.jsonl"})
	add(line{"t": length, "kind": "said", "outcome": "failed", "text": "not linearizable"})
	add(line{"t": 6 * time.Second, "kind": "log", "node": "node-16", "text": "shard 3: replacing 4 <b>keys</b>"})
	for i := range 100 {
		add(line{"t": length / 100 * time.Duration(i), "kind": "log", "node": "node-2", "text": fmt.Sprint("tick ", i)})
	}

	node := func(i int) string { return fmt.Sprint("node-", i%nodes+1) }
	messages := []traffic.Message{
		{At: 2 * time.Second, Dur: 4 * time.Second, From: "node-1", To: "node-16", Label: "POST /install", Fate: traffic.Late},
		{At: 4 * time.Second, From: "node-1", To: "node-16", Label: "POST /install"},
		{At: 7 * time.Second, From: "node-15", To: "node-16", Label: "POST /<img src=x>", Fate: traffic.Lost},
	}
	for i := range nodes {
		messages = append(messages, traffic.Message{At: 5 * time.Second, From: node(i), To: node(i + 1), Label: "POST /announce"})
	}
	for i := range heartbeats {
		at := length / time.Duration(heartbeats) * time.Duration(i)
		messages = append(messages, traffic.Message{At: at, From: node(i), To: node(i + 5), Label: "GET /heartbeat"})
	}
	slices.SortStableFunc(messages, func(a, b traffic.Message) int { return cmp.Compare(a.At, b.At) })
	return cmp.Or(r.err, traffic.Save(filepath.Dir(f.Name()), time.Unix(0, 0), traffic.Record{Messages: messages}))
}
