package crashlog

import (
	"io"
	"log"
	"log/slog"
	"math"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func panickyHandler(_ http.ResponseWriter, r *http.Request) {
	switch r.URL.Path {
	case "/abort":
		panic(http.ErrAbortHandler)
	case "/deliberate":
		panic(`a "nil map" of tenants`)
	}
	r.Response.Body.Close()
}

// A logEntries sends each write on.
type logEntries chan string

func (l logEntries) Write(b []byte) (int, error) {
	l <- string(b)
	return len(b), nil
}

func TestHandlerPanics(t *testing.T) {
	for name, logger := range map[string]func(io.Writer) *log.Logger{
		"log":  func(w io.Writer) *log.Logger { return log.New(w, "api ", log.LstdFlags) },
		"text": func(w io.Writer) *log.Logger { return slog.NewLogLogger(slog.NewTextHandler(w, nil), slog.LevelError) },
		"JSON": func(w io.Writer) *log.Logger { return slog.NewLogLogger(slog.NewJSONHandler(w, nil), slog.LevelError) },
	} {
		for _, protocol := range []string{"http", "http2"} {
			t.Run(name+"/"+protocol, func(t *testing.T) {
				entries := make(logEntries, 10)
				server := httptest.NewUnstartedServer(http.HandlerFunc(panickyHandler))
				server.Config.ErrorLog, server.EnableHTTP2 = logger(entries), protocol == "http2"
				server.StartTLS()
				defer server.Close()
				server.Client().Post(server.URL+"/abort", "", nil)
				text := strings.Repeat("x", 2*maxHandlerReport) + "\na peer said: http: panic serving 1.2.3.4:5: runtime error: elsewhere\n"
				var ends []int64
				for _, path := range []string{"/deliberate", "/nil", "/nil"} {
					server.Client().Post(server.URL+path, "", nil)
					text += <-entries + "still serving\n"
					ends = append(ends, int64(len(text)))
				}
				file := filepath.Join(t.TempDir(), "log")
				if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
					t.Fatal(err)
				}
				got := HandlerPanics(file, 0, math.MaxInt64)
				if len(got) != 2 || !strings.Contains(text[ends[0]:], protocol+handlerBanner) {
					t.Fatalf("got %+v, want two panics of %s", got, protocol)
				}
				if m := got[0].Message; m != `panic: a "nil map" of tenants` || IsRuntimeError(m) {
					t.Errorf("got %q, want the deliberate panic", m)
				}
				if c := got[1]; !IsRuntimeError(c.Message) || !strings.Contains(c.Site, ".panickyHandler at handler_test.go:") {
					t.Errorf("got %+v, want a runtime error in the handler", c)
				}
				if before, after := HandlerPanics(file, 0, ends[0]), HandlerPanics(file, ends[2], math.MaxInt64); len(before) != 1 || after != nil {
					t.Errorf("got %v up to the end of the first panic, and %v after the last", before, after)
				}
			})
		}
	}
}
