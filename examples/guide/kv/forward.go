package kv

import (
	"io"
	"net/http"
)

// forward passes a request on to the key's owner.
func forward(w http.ResponseWriter, r *http.Request, owner string) {
	value, err := Do(r.Context(), r.Method, "http://"+owner+r.URL.Path, r.Body)
	if err != nil {
		http.Error(w, err.Error(), http.StatusBadGateway)
		return
	}
	_, _ = io.WriteString(w, value)
}
