// Command server is a correct store with a cache. TestStory plants its bugs.
package main

import (
	"bufio"
	"fmt"
	"log"
	"net"
	"os"
	"strings"
	"sync"
)

var (
	mu    sync.Mutex
	cache = map[string]string{}
	stats map[string]int
)

func main() {
	_, err := os.Stat("meta")
	open(err == nil)
	l, err := net.Listen("tcp", os.Args[1])
	check(err)
	for {
		conn, err := l.Accept()
		check(err)
		go serve(conn)
	}
}

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

func open(restarted bool) {
	stats = map[string]int{}
	if meta, _ := os.ReadFile("meta"); restarted && len(meta) == 0 {
		log.Fatal("meta is empty")
	}
	replace("meta", "open")
}

// serve answers a line "key" with the value, and "key value" with an empty line.
func serve(conn net.Conn) {
	defer conn.Close()
	line, err := bufio.NewReader(conn).ReadString('\n')
	switch words := strings.Fields(line); {
	case err != nil:
	case len(words) == 1:
		fmt.Fprintln(conn, get(words[0]))
	default:
		put(words[0], words[1])
		fmt.Fprintln(conn)
	}
}

func replace(file, text string) {
	check(os.WriteFile("next", []byte(text), 0o600))
	check(os.Rename("next", file))
}

func put(key, value string) {
	mu.Lock()
	defer mu.Unlock()
	stats["puts"]++
	replace(key, value)
	delete(cache, key)
	replace("meta", key)
}

func get(key string) string {
	mu.Lock()
	defer mu.Unlock()
	value, cached := lookup(key)
	if !cached {
		fill(key, value)
	}
	return value
}

func lookup(key string) (string, bool) {
	if value, cached := cache[key]; cached {
		return value, true
	}
	value, _ := os.ReadFile(key)
	return string(value), false
}

func fill(key, value string) {
	cache[key] = value
}
