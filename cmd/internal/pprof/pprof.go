// Package pprof is a client of net/http/pprof, as servers under test have it.
package pprof

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/distkit/dist/internal/failure/stack"
)

// timeout is how long an answer may take, beyond the time for which a profile is recorded.
const timeout = 5 * time.Second

// none is why nothing is to be had of a program.
const none = "the program does not serve net/http/pprof on any of its ports%s, and SIGQUIT would kill it: add the pprof handlers, or read its log (go tool distkit logs)"

// Ask asks a program at each of its ports, of which one may serve net/http/pprof.
// addr has host:port by the name of a port. The answer is a profile that was recorded
// for over, or, if profile is "", the stacks of all goroutines as text.
func Ask(ctx context.Context, addr map[string]string, profile string, over time.Duration) ([]byte, error) {
	query := url.Values{}
	path := cmp.Or(profile, "goroutine")
	switch {
	case profile == "":
		query.Set("debug", "2")
	case profile == "cpu":
		path = "profile"
	}
	if over > 0 {
		query.Set("seconds", strconv.Itoa(int(max(over.Round(time.Second), time.Second)/time.Second)))
	}
	type answer struct {
		port string
		b    []byte
		err  error
	}
	ports := slices.Sorted(maps.Keys(addr))
	answers := make([]answer, len(ports))
	var wg sync.WaitGroup
	for i, port := range ports {
		wg.Go(func() {
			u := url.URL{Scheme: "http", Host: addr[port], Path: "/debug/pprof/" + path, RawQuery: query.Encode()}
			b, err := get(ctx, u.String(), over)
			answers[i] = answer{port, b, err}
		})
	}
	wg.Wait()
	var said, others []string
	for _, a := range answers {
		if a.err == nil && (profile != "" || isDump(a.b)) {
			return a.b, nil
		}
		if refused := (*refusal)(nil); errors.As(a.err, &refused) {
			said = append(said, fmt.Sprintf("%s: %v", a.port, a.err))
		} else if a.err != nil {
			others = append(others, fmt.Sprintf("%s: %v", a.port, rootCause(a.err)))
		}
	}
	if len(said) > 0 {
		return nil, errors.New(strings.Join(said, "; "))
	}
	tried := ""
	if len(others) > 0 {
		tried = " (" + strings.Join(others, "; ") + ")"
	}
	return nil, fmt.Errorf(none, tried)
}

// rootCause is what an error is about, without the URL and the addresses.
func rootCause(err error) error {
	for {
		inner := errors.Unwrap(err)
		if inner == nil {
			return err
		}
		err = inner
	}
}

// A refusal is what net/http/pprof says, where it is there.
type refusal struct{ text string }

func (e *refusal) Error() string { return e.text }

// get asks one port.
func get(ctx context.Context, u string, over time.Duration) ([]byte, error) {
	ctx, cancel := context.WithTimeout(ctx, over+timeout)
	defer cancel()
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, u, nil)
	if err != nil {
		return nil, err
	}
	// The environment's proxies have nothing to do with loopback, and a program
	// is not to send this elsewhere.
	client := &http.Client{
		Transport:     &http.Transport{DisableKeepAlives: true},
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
	}
	resp, err := client.Do(req)
	if err != nil {
		return nil, err
	}
	defer resp.Body.Close()
	const most = 128 << 20
	b, err := io.ReadAll(io.LimitReader(resp.Body, most))
	if err != nil {
		return nil, err
	}
	if resp.StatusCode != http.StatusOK {
		if resp.Header.Get("X-Go-Pprof") != "" { // it is there, and knows better
			line, _, _ := strings.Cut(string(b), "\n")
			return nil, &refusal{strings.TrimSpace(line)}
		}
		return nil, errors.New(resp.Status)
	}
	if disposition := resp.Header.Get("Content-Disposition"); disposition == "" && !isDump(b) {
		return nil, errors.New("the response is not from net/http/pprof")
	}
	return b, nil
}

// isDump reports whether a response begins with the trace of a goroutine.
func isDump(body []byte) bool {
	first, _, _ := bytes.Cut(body, []byte("\n"))
	return stack.IsHeader(string(first))
}
