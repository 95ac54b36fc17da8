// Command kv runs one node of the store.
package main

import (
	"flag"
	"log"
	"net/http"
	"strings"

	"github.com/distkit/dist/examples/guide/kv"
)

func main() {
	dir := flag.String("dir", ".", "data directory")
	self := flag.Int("self", 0, "index of this node in -peers")
	listen := flag.String("listen", "", "address to bind")
	peers := flag.String("peers", "", "addresses of all nodes")
	flag.Parse()
	store, err := kv.Open(*dir, *self, strings.Split(*peers, ","))
	if err != nil {
		log.Fatal(err)
	}
	log.Fatal(http.ListenAndServe(*listen, store))
}
