package kv

import (
	"io"
	"net/http"
	"sync"
)

var cache sync.Map // the last value that we have seen of each key

// forward passes a request on to the key's owner.
func forward(w http.ResponseWriter, r *http.Request, owner string) {
	value, err := Do(r.Context(), r.Method, "http://"+owner+r.URL.Path, r.Body)
	if err == nil {
		cache.Store(r.URL.Path, value)
	} else if cached, ok := cache.Load(r.URL.Path); ok && r.Method == http.MethodGet {
		value = cached.(string) // better than nothing?
	} else {
		http.Error(w, err.Error(), http.StatusBadGateway)
		return
	}
	_, _ = io.WriteString(w, value)
}
