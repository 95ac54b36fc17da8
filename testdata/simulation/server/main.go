// Server says what it knows of its process, and waits for a signal.
package main

import (
	"crypto"
	_ "embed"
	"flag"
	"fmt"
	"net/http"
	"os"
	"os/signal"
	"syscall"
	"testing"

	"github.com/distkit/dist/testdata/simulation"
)

//go:embed word.txt
var word string

type state struct{}

func init() { simulation.Inits = append(simulation.Inits, "server") }

func main() {
	// These panic if the tests have been initialized in this process.
	flag.Bool("shared", false, "")
	http.HandleFunc("GET /debug/pprof/", http.NotFound)

	flag.Parse()
	signals := make(chan os.Signal, 1)
	signal.Notify(signals, syscall.SIGTERM, syscall.SIGUSR1, syscall.SIGUSR2)
	dir, _ := os.Getwd()
	fmt.Printf("ready: %v %s %s %v %T %t %s\n", flag.Args(), os.Getenv("GREETING"), word, simulation.Inits, state{}, testing.Testing() || crypto.MD4.Available(), dir)
	switch <-signals {
	case syscall.SIGUSR1:
		os.Exit(7)
	case syscall.SIGUSR2:
		panic("corrupt index")
	}
}
