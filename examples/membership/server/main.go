// Command server is a key-value store on hashicorp/raft, whose members join a running cluster.
//
//	server -id=NAME -raft=ADDR -advertise=ADDR -http=ADDR [-bootstrap | -join=ADDR,ADDR] DIRECTORY
package main

import (
	"context"
	"flag"
	"fmt"
	"log"
	"net/http"
	"net/url"
	"os"
	"os/signal"
	"strings"
	"syscall"
	"time"

	"github.com/hashicorp/raft"

	kv "github.com/distkit/dist/examples/raft"
)

var (
	id        = flag.String("id", "", "the name of this member")
	listen    = flag.String("raft", "", "the address to bind for other members")
	advertise = flag.String("advertise", "", "the address at which they reach this member")
	clients   = flag.String("http", "", "the address to bind for clients")
	bootstrap = flag.Bool("bootstrap", false, "found a new cluster")
	join      = flag.String("join", "", "the HTTP addresses of members, one of which should be the leader")
)

func main() {
	flag.Parse()
	config := kv.Config{ID: *id, Dir: flag.Arg(0), Listen: *listen, Advertise: *advertise, Heartbeat: 200 * time.Millisecond, Log: os.Stderr, QueueHeartbeats: true}
	if *bootstrap {
		config.Peers = []raft.Server{{ID: raft.ServerID(*id), Address: raft.ServerAddress(*advertise)}}
	}
	store, err := kv.Open(config)
	if err != nil {
		log.Fatal(err)
	}
	stopped, cancel := signal.NotifyContext(context.Background(), syscall.SIGTERM)
	defer cancel()
	go func() { log.Fatal(http.ListenAndServe(*clients, handler(store))) }()
	if *join != "" {
		go announce(strings.Split(*join, ","))
	}
	<-stopped.Done()
	if err := store.Close(); err != nil {
		log.Fatal(err)
	}
}

// announce tells the members the address of this one, until the leader among them has taken it.
func announce(members []string) {
	client := http.Client{Timeout: time.Second}
	for i := 0; ; i++ {
		resp, err := client.PostForm("http://"+members[i%len(members)]+"/join", url.Values{"id": {*id}, "addr": {*advertise}})
		if err == nil {
			if resp.Body.Close(); resp.StatusCode == http.StatusOK {
				return
			}
		}
		time.Sleep(50 * time.Millisecond)
	}
}

func handler(store *kv.Store) http.Handler {
	mux := http.NewServeMux()
	handle := func(pattern string, f func(*http.Request) (string, error)) {
		mux.HandleFunc(pattern, func(w http.ResponseWriter, r *http.Request) {
			if answer, err := f(r); err != nil {
				http.Error(w, err.Error(), http.StatusServiceUnavailable)
			} else {
				fmt.Fprint(w, answer)
			}
		})
	}
	handle("GET /ready", func(*http.Request) (string, error) { return store.Leader() })
	handle("POST /join", func(r *http.Request) (string, error) { return "", store.Admit(r.FormValue("id"), r.FormValue("addr")) })
	handle("GET /keys/{key}", func(r *http.Request) (string, error) { return store.Values()[r.PathValue("key")], nil })
	handle("PUT /keys/{key}/{value}", func(r *http.Request) (string, error) {
		_, err := store.Put(r.PathValue("key"), r.PathValue("value"))
		return "", err
	})
	return mux
}
