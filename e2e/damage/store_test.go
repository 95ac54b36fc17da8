//go:build linux || darwin

package damage

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/distkit/dist"
)

func ask(ctx context.Context, n *dist.Node, method, path, body string) (string, error) {
	r, err := http.NewRequestWithContext(ctx, method, "http://"+n.Addr("client")+path, strings.NewReader(body))
	if err != nil {
		return "", err
	}
	r.Close = true
	answer, err := http.DefaultClient.Do(r)
	if err != nil {
		return "", err
	}
	defer answer.Body.Close()
	text, err := io.ReadAll(answer.Body)
	if answer.StatusCode != http.StatusOK {
		return "", errors.New(string(text))
	}
	return string(text), err
}

func add(t testing.TB, n *dist.Node, value string) {
	t.Helper()
	if _, err := ask(t.Context(), n, "POST", "/", value); err != nil {
		t.Fatal(err)
	}
}

func wantValues(t testing.TB, n *dist.Node, want string) {
	t.Helper()
	if got, err := ask(t.Context(), n, "GET", "/", ""); got != want || err != nil {
		t.Errorf("%s has %q, %v; want %q", n.Name(), got, err, want)
	}
}

// crash has a node panic. It does not call Wait, which would excuse that.
func crash(t testing.TB, n *dist.Node) {
	t.Helper()
	ask(t.Context(), n, "GET", "/panic", "")
	dist.Eventually(t, time.Minute, func(t testing.TB) {
		if n.Running() {
			t.Error("it runs")
		}
	})
}

// A quorum is a set on a majority of the nodes.
type quorum []*dist.Node

func (q quorum) all(ctx context.Context, method, body string) (values []string, err error) {
	var errs []error
	for _, n := range q {
		if text, err := ask(ctx, n, method, "/", body); err != nil {
			errs = append(errs, err)
		} else {
			values = append(values, strings.Fields(text)...)
		}
	}
	if 2*len(errs) >= len(q) {
		return nil, errors.Join(errs...)
	}
	slices.Sort(values)
	return slices.Compact(values), nil
}

func (q quorum) Add(ctx context.Context, element string) error {
	_, err := q.all(ctx, "POST", element)
	return err
}

func (q quorum) Elements(ctx context.Context) ([]string, error) { return q.all(ctx, "GET", "") }

// A judge is a test that records its failures and its log.
type judge struct {
	*testing.T
	mu             sync.Mutex
	failures, logs string
}

// judged returns a test that must have failed with want by its end, or passed if that is "".
func judged(t *testing.T, want string) *judge {
	j := &judge{T: t}
	t.Cleanup(func() {
		if t.Skipped() && strings.Contains(j.logs, "overloaded") { // dist then rightly trusts no timeout
			return
		}
		if !strings.Contains(j.failures, want) || want == "" && j.failures != "" {
			t.Errorf("the test has failed with %q, want %q", j.failures, want)
		}
	})
	return j
}

func (j *judge) Error(args ...any) { j.Errorf("%s", fmt.Sprint(args...)) }

func (j *judge) Errorf(format string, args ...any) {
	j.mu.Lock()
	defer j.mu.Unlock()
	j.failures += fmt.Sprintf(format+"\n", args...)
}

func (j *judge) Logf(format string, args ...any) {
	j.mu.Lock()
	defer j.mu.Unlock()
	j.logs += fmt.Sprintf(format+"\n", args...)
	j.T.Logf(format, args...)
}

func wantError(t testing.TB, err error, want string) {
	t.Helper()
	if err == nil || !strings.Contains(err.Error(), want) {
		t.Errorf("got %v, want an error with %q", err, want)
	}
}
