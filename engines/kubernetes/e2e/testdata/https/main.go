// Https serves the files of its directory over TLS, at the address that is its argument.
package main

import (
	"log"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
)

func main() {
	l, err := net.Listen("tcp", os.Args[1])
	if err != nil {
		log.Fatal(err)
	}
	s := &httptest.Server{Listener: l, Config: &http.Server{Handler: http.FileServer(http.Dir("."))}}
	s.StartTLS()
	select {}
}
