// Package e2e has the tests of nodes that are containers. Handler implements their server.
package e2e

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log"
	"net"
	"net/http"
	"os"
	"strconv"
	"strings"
	"time"
)

// Handler reports what the process sees of its environment, and performs actions there on request.
func Handler() http.Handler {
	mux := http.NewServeMux()
	tell := func(pattern string, f func(*http.Request) (string, error)) {
		mux.HandleFunc(pattern, func(w http.ResponseWriter, r *http.Request) {
			text, err := f(r)
			if err != nil {
				http.Error(w, err.Error(), http.StatusInternalServerError)
				return
			}
			fmt.Fprint(w, text)
		})
	}
	tell("GET /args", func(*http.Request) (string, error) { return strings.Join(os.Args[1:], " "), nil })
	tell("GET /user", func(*http.Request) (string, error) { return strconv.Itoa(os.Getuid()), nil })
	tell("GET /env/{name}", func(r *http.Request) (string, error) { return os.Getenv(r.PathValue("name")), nil })
	tell("GET /file/{name...}", func(r *http.Request) (string, error) {
		text, err := os.ReadFile("/" + r.PathValue("name"))
		return string(text), err
	})
	tell("PUT /file/{name...}", func(r *http.Request) (string, error) {
		text, err := io.ReadAll(r.Body)
		if err == nil {
			err = os.WriteFile("/"+r.PathValue("name"), text, 0o666)
		}
		return "", err
	})
	tell("GET /stat/{name...}", func(r *http.Request) (string, error) { return stat("/" + r.PathValue("name")) })
	tell("GET /lookup/{name}", func(r *http.Request) (string, error) {
		// Look only in /etc/hosts: otherwise a name server would be asked for missing names.
		resolver := net.Resolver{PreferGo: true, Dial: func(context.Context, string, string) (net.Conn, error) { return nil, errors.ErrUnsupported }}
		addrs, _ := resolver.LookupHost(r.Context(), r.PathValue("name"))
		return strings.Join(addrs, " "), nil
	})
	tell("GET /touch/{network}/{addr}", func(r *http.Request) (string, error) { // leaves no socket behind
		c, err := net.Dial(r.PathValue("network"), r.PathValue("addr"))
		if err != nil {
			return "", err
		}
		if tcp, ok := c.(*net.TCPConn); ok {
			tcp.SetLinger(0)
		}
		c.Write([]byte("\n"))
		return "", c.Close()
	})
	tell("GET /bytes/{count}", func(r *http.Request) (string, error) {
		count, err := strconv.Atoi(r.PathValue("count"))
		return strings.Repeat("x", count), err
	})
	tell("POST /hang/{name}", func(r *http.Request) (string, error) {
		log.Printf("%s hangs", r.PathValue("name"))
		<-r.Context().Done()
		return "", r.Context().Err()
	})
	tell("/ask/{addr}/{path...}", func(r *http.Request) (string, error) {
		return ask(r.Context(), r.Method, r.PathValue("addr"), "/"+r.PathValue("path"), "")
	})
	tell("POST /exit/{status}", func(r *http.Request) (string, error) {
		status, err := strconv.Atoi(r.PathValue("status"))
		if err == nil {
			log.Printf("told to exit with %d", status)
			os.Exit(status)
		}
		return "", err
	})
	return mux
}

// ask sends a request to a Handler, over a persistent connection.
func ask(ctx context.Context, method, addr, path, body string) (string, error) {
	ctx, cancel := context.WithTimeout(ctx, 20*time.Second)
	defer cancel()
	request, err := http.NewRequestWithContext(ctx, method, "http://"+addr+path, strings.NewReader(body))
	if err != nil {
		return "", err
	}
	response, err := http.DefaultClient.Do(request)
	if err != nil {
		return "", err
	}
	defer response.Body.Close()
	text, err := io.ReadAll(response.Body)
	if err == nil && response.StatusCode != http.StatusOK {
		err = fmt.Errorf("%s %s: %s: %s", method, path, response.Status, text)
	}
	return string(text), err
}
