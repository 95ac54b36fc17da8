package main

import (
	"errors"
	"io"
	"net/http"
	"os"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/moby/moby/api/types/container"
)

func TestResumeOutlastsStaleState(t *testing.T) {
	var requests atomic.Int32
	p := &process{id: "1", client: fakeDaemon(t, func(w http.ResponseWriter, r *http.Request) {
		switch {
		case strings.HasSuffix(r.URL.Path, "/json"):
			io.WriteString(w, `{"State": {"Running": true}}`)
		case strings.HasSuffix(r.URL.Path, "/unpause") && requests.Add(1) == 1:
			http.Error(w, "Container 1 is not paused", http.StatusInternalServerError)
		}
	})}
	p.frozen.Store(true)
	if err := p.Act(t.Context(), "resume"); err != nil || requests.Load() != 2 {
		t.Errorf("resume = %v after %d requests, want success by the second", err, requests.Load())
	}
}

// A caller that is told that a process is done waits for its exit, so a refused pause must not say so.
func TestRefusedPauseIsNoExit(t *testing.T) {
	p := &process{id: "1", besides: new(besides), client: fakeDaemon(t, func(w http.ResponseWriter, r *http.Request) {
		if strings.HasSuffix(r.URL.Path, "/pause") {
			http.Error(w, "Container 1 is already paused", http.StatusConflict)
			return
		}
		io.WriteString(w, `{"State": {"Running": true}}`)
	})}
	p.frozen.Store(true)
	if err := p.Act(t.Context(), "pause"); err == nil || errors.Is(err, os.ErrProcessDone) {
		t.Errorf("pause = %v, want the daemon's refusal", err)
	}
}

func TestRanOutOfMemory(t *testing.T) {
	exited := time.Unix(1000, 0)
	for _, test := range []struct {
		name   string
		status int
		flag   bool
		event  time.Duration // after the exit
		ran    time.Duration
		want   bool
	}{
		{"killed before the daemon watches", 137, false, time.Hour, time.Millisecond, true},
		{"killed by the kernel", 137, true, -time.Hour, time.Hour, true},
		{"the event comes late", 137, false, time.Second, time.Hour, true},
		{"killed by somebody else", 137, false, time.Hour, time.Hour, false},
		{"gives up when its worker is killed", 1, true, -time.Second, time.Hour, true},
		{"has survived a kill long ago", 1, true, -time.Minute, time.Hour, false},
		{"has survived a kill, and succeeds", 0, true, -time.Second, time.Hour, false},
		{"fails", 1, false, time.Hour, time.Hour, false},
	} {
		p := &process{id: "1", blind: eventTime, client: fakeDaemon(t, func(w http.ResponseWriter, r *http.Request) {
			since, _ := strconv.ParseFloat(r.FormValue("since"), 64)
			until, _ := strconv.ParseFloat(r.FormValue("until"), 64)
			if at := float64(exited.Add(test.event).Unix()); since <= at && at <= until {
				io.WriteString(w, `{"Type": "container", "Action": "oom"}`)
			}
		})}
		state := &container.State{OOMKilled: test.flag, StartedAt: exited.Add(-test.ran).Format(time.RFC3339Nano), FinishedAt: exited.Format(time.RFC3339Nano)}
		if got := p.ranOutOfMemory(exitOf(test.status), state); got != test.want {
			t.Errorf("%s: out of memory = %t, want %t", test.name, got, test.want)
		}
	}
}
