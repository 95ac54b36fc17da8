// Command store keeps lines in the file "data", each with a checksum. POST adds its body, and GET
// returns all. ON_DAMAGE says what it does about a line that is damaged:
//
//	refuse  exits before it listens (the default)
//	hang    never listens
//	exit    panics at the next GET
//	error   answers each GET with an error
//	ignore  serves it
package main

import (
	"fmt"
	"hash/crc32"
	"io"
	"log"
	"net/http"
	"os"
	"strings"
	"sync"
	"time"
)

func record(value string) string {
	return fmt.Sprintf("%s %08x\n", value, crc32.ChecksumIEEE([]byte(value)))
}

func main() {
	f, err := os.OpenFile("data", os.O_CREATE|os.O_RDWR|os.O_APPEND, 0o600)
	if err != nil {
		log.Fatal(err)
	}
	data, err := io.ReadAll(f)
	if err != nil {
		log.Fatal(err)
	}
	var values []string
	reaction := "ignore"
	for line := range strings.Lines(string(data)) {
		value, _, _ := strings.Cut(line, " ")
		if values = append(values, value); line != record(value) {
			reaction = os.Getenv("ON_DAMAGE")
		}
	}
	switch reaction {
	case "", "refuse":
		log.Fatal("checksum mismatch")
	case "hang":
		time.Sleep(time.Hour)
	}
	var mu sync.Mutex
	log.Print("serving")
	log.Fatal(http.ListenAndServe(os.Args[1], http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		value, err := io.ReadAll(r.Body)
		mu.Lock()
		defer mu.Unlock()
		switch {
		case err != nil:
			http.Error(w, err.Error(), http.StatusBadRequest)
		case r.URL.Path == "/panic", r.Method == "GET" && reaction == "exit":
			go panic("checksum mismatch")
			select {}
		case r.Method == "POST":
			if _, err := f.WriteString(record(string(value))); err != nil {
				http.Error(w, err.Error(), http.StatusInternalServerError)
				return
			}
			values = append(values, string(value))
		case reaction == "error":
			http.Error(w, "checksum mismatch", http.StatusInternalServerError)
		default:
			fmt.Fprint(w, strings.Join(values, " "))
		}
	})))
}
