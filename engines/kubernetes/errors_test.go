package main

import (
	"encoding/json"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	v1 "k8s.io/api/core/v1"
)

// podWith is the created pod with a status, given as JSON.
func podWith(status string) string {
	return strings.TrimSuffix(created, "}") + `, "status": ` + status + `}`
}

func isAttach(r *http.Request) bool { return strings.HasSuffix(r.URL.Path, "/attach") }
func isCreate(r *http.Request) bool { return r.Method == http.MethodPost && !isAttach(r) }
func isStatus(r *http.Request) bool {
	return r.Method == http.MethodGet && strings.HasSuffix(r.URL.Path, "/dist-1-x")
}

func wantError(t *testing.T, err error, parts ...string) {
	t.Helper()
	for _, want := range parts {
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q in it", err, want)
		}
	}
}

// TestAttachErrors checks that a pod that cannot be attached to fails with the reason.
func TestAttachErrors(t *testing.T) {
	t.Parallel()
	running := func(w http.ResponseWriter) { say(w, http.StatusOK, podWith(`{"phase": "Running"}`)) }
	noKubelet := func(w http.ResponseWriter) { refuse(w, http.StatusInternalServerError, "error dialing backend") }
	for _, test := range []struct {
		name           string
		attach, status func(http.ResponseWriter) // a nil attach never answers
		want           []string
	}{
		{"the kubelet is unreachable", noKubelet, running, []string{"n/dist-1-x is running", "error dialing backend"}},
		{"a proxy does not upgrade", func(w http.ResponseWriter) { http.Error(w, "Upgrade request required", http.StatusBadRequest) }, running, []string{"Upgrade request required"}},
		{"a proxy hangs", nil, running, []string{"is running", "no answer"}},
		{"the token has expired", noKubelet, func(w http.ResponseWriter) { refuse(w, http.StatusUnauthorized, "Unauthorized") }, []string{"could not be read", "Unauthorized"}},
	} {
		t.Run(test.name, func(t *testing.T) {
			t.Parallel()
			var attempts atomic.Int32
			r := serve(t, func(w http.ResponseWriter, r *http.Request) {
				switch {
				case isAttach(r) && test.attach == nil:
					<-t.Context().Done()
				case isAttach(r):
					attempts.Add(1)
					test.attach(w)
				case isStatus(r) && (test.attach == nil || attempts.Load() > 2): // so the first attempt, of two requests, has ended
					test.status(w)
				default:
					say(w, http.StatusOK, created)
				}
			})
			r.timeout = 0
			wantError(t, ask(t.Context(), t, r), test.want...)
		})
	}
}

// TestSlowStart checks that errors of attach do not count while the pod is pending, and that an
// unschedulable pod is only polled for its status.
func TestSlowStart(t *testing.T) {
	t.Parallel()
	var looks, late atomic.Int32
	r := serve(t, func(w http.ResponseWriter, r *http.Request) {
		switch {
		case isAttach(r):
			if looks.Load() > 0 {
				late.Add(1)
			}
			refuse(w, http.StatusBadRequest, "pod does not have a host assigned")
		case !isStatus(r):
			say(w, http.StatusOK, created)
		case looks.Add(1) < 4:
			say(w, http.StatusOK, podWith(`{"phase": "Pending", "conditions": [{"type": "PodScheduled", "status": "False"}]}`))
		default:
			refuse(w, http.StatusNotFound, "NotFound")
		}
	})
	r.timeout = 0
	wantError(t, ask(t.Context(), t, r), "deleted")
	if n := late.Load(); n > 2 { // one attempt, of two requests, may have been under way
		t.Errorf("%d requests to attach to a pod that has no node", n)
	}
}

func TestAttachBacksOff(t *testing.T) {
	attempts := 0
	for waited := time.Duration(0); waited < 44*time.Second; waited += attachPause(1, waited) {
		attempts++
	}
	if attempts > 70 {
		t.Errorf("%d attempts in 44 s", attempts)
	}
}

// TestConflict checks that a pod is created again after a 409, but not for ever.
func TestConflict(t *testing.T) {
	t.Parallel()
	for _, reason := range []string{"Conflict", "AlreadyExists"} {
		var creates atomic.Int32
		r := serve(t, func(w http.ResponseWriter, r *http.Request) {
			if creates.Add(1)%4 != 0 {
				refuse(w, http.StatusConflict, reason)
				return
			}
			say(w, http.StatusCreated, created)
		})
		if name, _, err := r.make(t.Context(), &v1.Pod{}, "n"); name != "dist-1-x" || creates.Load() != 4 {
			t.Errorf("%s: pod %q after %d requests: %v", reason, name, creates.Load(), err)
		}
		r.timeout = -1
		_, _, err := r.make(t.Context(), &v1.Pod{}, "n")
		wantError(t, err, "refuses the pod", reason)
	}
}

// TestOpenShift checks that the pod names no UID where that has to come from the namespace's range.
func TestOpenShift(t *testing.T) {
	t.Parallel()
	const outOfRange = `unable to validate against any security context constraint: [provider restricted-v2: .containers[0].runAsUser: Invalid value: 65532: must be in the ranges: [1000700000, 1000709999]]`
	for _, test := range []struct {
		refusal string // of a pod with a UID
		retried bool
	}{{outOfRange, true}, {"exceeded quota", false}} {
		admitted := make(chan *v1.PodSecurityContext, 1)
		r := serve(t, func(w http.ResponseWriter, r *http.Request) {
			var p v1.Pod
			if !isCreate(r) || json.NewDecoder(r.Body).Decode(&p) != nil {
				refuse(w, http.StatusNotFound, "NotFound")
			} else if p.Spec.SecurityContext.RunAsUser != nil {
				say(w, http.StatusForbidden, `{"kind": "Status", "apiVersion": "v1", "status": "Failure", "reason": "Forbidden", "code": 403, "message": "`+test.refusal+`"}`)
			} else {
				admitted <- p.Spec.SecurityContext
				say(w, http.StatusCreated, created)
			}
		})
		err := ask(t.Context(), t, r)
		select {
		case c := <-admitted:
			if !test.retried || c.RunAsGroup != nil || !*c.RunAsNonRoot {
				t.Errorf("after %q, a pod was created with %v", test.refusal, c)
			}
		default:
			if wantError(t, err, test.refusal); test.retried {
				t.Errorf("no pod was created: %v", err)
			}
		}
	}
}
