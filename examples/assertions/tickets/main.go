// Command tickets sells three tickets over HTTP, and forgets them when it restarts: tickets ADDRESS.
package main

import (
	"log"
	"net/http"
	"os"
	"sync"

	"github.com/antithesishq/antithesis-sdk-go/assert"
)

func main() {
	bug := os.Getenv("TICKETS_BUG")
	if err := os.Mkdir("lock", 0o700); err != nil && bug == "lock" {
		log.Fatalf("process %d cannot lock its directory: %v", os.Getpid(), err)
	}
	var mu sync.Mutex
	left := 3
	http.HandleFunc("/", func(w http.ResponseWriter, r *http.Request) {
		mu.Lock()
		defer mu.Unlock()
		if r.Method != http.MethodPost || bug == "unreachable" {
			assert.Unreachable("a request is not a purchase", nil)
		}
		assert.Sometimes(left == 0, "sold out", nil)
		assert.Sometimes(r.URL.Path == "/refund", "a ticket is refunded", nil)
		if left > 0 || bug == "oversell" {
			left--
		} else {
			w.WriteHeader(http.StatusGone)
		}
		assert.Always(left >= 0, "no ticket is sold twice", map[string]any{"left": left})
	})
	log.Fatal(http.ListenAndServe(os.Args[1], nil))
}
