//go:build linux

package serve

import (
	"bufio"
	"context"
	"errors"
	"log"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/distkit/dist"
	"github.com/distkit/dist/explore"
	"github.com/distkit/dist/internal/testenv"
)

var counts map[string]int // nil

var crash = make(chan chan struct{})

// provoke returns as the served function does, so that only the end of the test can notice.
func provoke(context.Context) error {
	returning := make(chan struct{})
	crash <- returning
	<-returning
	return nil
}

func misbehaves(ctx context.Context, how string) error {
	self := dist.Self(ctx)
	switch how {
	case "panics":
		counts["boom"]++
	case "asserts":
		dist.T(ctx).Fatal("no leader")
	case "never listens":
		log.Print("waiting for a quorum")
		<-ctx.Done()
	case "unknown port":
		self.Listen("rpc")
	case "binds Addr":
		return http.ListenAndServe(self.Addr("http"), nil)
	case "binds Addr, and exits":
		log.Fatal(http.ListenAndServe(self.Addr("http"), nil))
	case "fails later":
		self.Listen("http")
		defer close(<-crash)
		return errors.New("corrupt index")
	case "is deaf": // it has checked its context, but is still not worth waiting for
		_, cancel := context.WithCancel(ctx)
		cancel()
		return http.ListenAndServe(self.ListenAddr("http"), nil)
	case "binds any port":
		return http.ListenAndServe("127.0.0.1:0", nil)
	case "never stops":
		self.Listen("http")
		<-ctx.Done()
		dist.T(ctx).Error("so that the test's log is shown")
		<-crash
	case "fails to restart":
		if lives(ctx) != "1" {
			return errors.New("torn log")
		}
		self.Listen("http")
	case "hangs in a restart":
		if lives(ctx) == "1" {
			self.Listen("http")
		}
	case "ends with its call":
		ln, _ := net.Listen("tcp", self.ListenAddr("http"))
		return ln.Close()
	}
	return nil
}

const envSubject = "SERVE_TEST_SUBJECT"

// TestSubject ignores every error that it can. Since it may search, its nodes have links.
//
//dist:nodes=2 ports=http
func TestSubject(t *testing.T) {
	verb, how, ok := strings.Cut(os.Getenv(envSubject), ": ")
	if !ok {
		t.Skip("TestFailures runs this one")
	}
	if verb == "search" {
		explore.Run(t, func(t *explore.T) {
			c := dist.Require(t)
			if how == "a check fails" {
				c.Do(t.Context(), fails)
				return
			}
			dist.Serve(t.Context(), c, misbehaves, how)
			t.Faults(c.Try(), explore.Only("kill"))
		})
		return
	}
	c, ctx := dist.Require(t), t.Context()
	n := c.Node(0)
	switch verb {
	case "Serve":
		dist.Serve(ctx, c, misbehaves, how)
	case "Do":
		dist.Do(ctx, c, misbehaves, how)
	case "Restart":
		dist.Serve(ctx, n, misbehaves, how)
		n.Restart(ctx)
		t.Log("running:", n.Running())
	case "Stop":
		dist.Serve(ctx, n, listens, how)
		n.Stop(ctx)
		t.Fail()
	case "SIGTERM":
		dist.Serve(ctx, n, listensAndHandles, how)
		ctx, cancel := context.WithTimeout(ctx, time.Second)
		defer cancel()
		n.Stop(ctx)
		t.Fail()
	case "TLS":
		n.Serve(ctx, serveTLS)
		trusted := httptest.NewTLSServer(nil)
		defer trusted.Close()
		_, err := trusted.Client().Get("https://" + n.Addr("http"))
		t.Error(err)
	case "dial":
		dist.Call(ctx, n, called, how)
		if how != "ends with its call" {
			n.Restart(ctx)
		}
		answer(t, n)
	case "twice":
		dist.Serve(ctx, n, misbehaves, how)
		dist.Serve(ctx, n.Try(), misbehaves, "another")
	case "role":
		n.Kill()
		ctx, cancel := context.WithTimeout(ctx, 200*time.Millisecond)
		defer cancel()
		leader := c.Role("leader", func(context.Context, *dist.Node) (bool, error) { return true, errors.New("no quorum") })
		t.Run("wait", func(*testing.T) { leader.Wait(ctx) })
		t.Log("the parent goes on")
	case "Start":
		unseen := dist.Nodes(2) // by distvet
		n.Try().Start(ctx, unseen)
	case "error":
		c.Serve(ctx, fails)
	case "literal":
		c.Try().Do(ctx, func(context.Context) error { return nil }) //dist:ignore notplain on purpose
	case "later":
		dist.Serve(ctx, n, misbehaves, how)
		n.Do(ctx, provoke)
	case "blocks":
		go n.Try().Do(ctx, serve)
		os.Stdin.Read(make([]byte, 1))
	}
}

func listensAndHandles(ctx context.Context, how string) error {
	dist.Self(ctx).Listen("http")
	return handles(ctx, how)
}

// serveTLS has a certificate for 127.0.0.1.
func serveTLS(ctx context.Context) error {
	ln, err := dist.Self(ctx).Listen("http")
	if err == nil {
		(&httptest.Server{Listener: ln, Config: new(http.Server)}).StartTLS()
	}
	return err
}

func called(ctx context.Context, how string) (struct{}, error) {
	return struct{}{}, misbehaves(ctx, how)
}

func subject(t *testing.T, what string) *exec.Cmd {
	cmd := exec.Command(os.Args[0], "-test.run=^TestSubject$", "-test.timeout=5m")
	cmd.Dir = t.TempDir()
	cmd.Env = append(os.Environ(), envSubject+"="+what, "DIST_CONFIG=/dev/null", "DIST_ARTIFACTS_KEEP=never", "DIST_NETWORK_FAULTS=links",
		"DIST_EXPLORE=", "DIST_SEED=", "GORACE=atexit_sleep_ms=0")
	return cmd
}

func TestFailures(t *testing.T) {
	testenv.NeedExtended(t)
	t.Parallel()
	for what, want := range map[string]string{
		"error: ":                      `failures_test.go:\d+: dist: cannot run serve.fails on node-\d.*DIST-NODE-SERVE.*cause: +serve.fails: open the log of node-\d: permission denied`,
		"twice: is deaf":               `already serves it with another argument[^\n]*\nFAIL`,
		"Serve: binds any port":        `DIST-NODE-NOT-LISTENING.*the node listens on 127.0.0.1:`,
		"role: ":                       `for the leader: no single node holds the role:\s+node-1: it is down\s+node-2: no quorum.*the parent goes on`,
		"Start: ":                      `Start: nodes=2 describes a cluster`,
		"literal: ":                    `DIST-USE-CLOSURE`,
		"Serve: panics":                `assignment to entry in nil map.*serve.misbehaves.*failures_test.go:\d+`,
		"Serve: asserts":               `node-\d: failures_test.go:\d+: no leader`,
		"Serve: never listens":         `DIST-NODE-NOT-LISTENING.*nothing listens on port http \(127\..*failures_test.go:\d+.*waiting for a quorum`,
		"Serve: unknown port":          `failures_test.go:\d+: dist: Local.Listen\("rpc"\): the test did not ask for this port`,
		"Serve: binds Addr":            `cause:[^\n]*dist holds Addr\("http"\), for others to dial: bind ListenAddr\("http"\)`,
		"Serve: binds Addr, and exits": `address already in use.*bind ListenAddr`,
		"Do: binds Addr":               `bind ListenAddr\("http"\)`,
		"Do: panics":                   `call serve.misbehaves on node-\d: panic: assignment to entry in nil map.*failures_test.go:\d+`,
		"Do: unknown port":             `on node-1: failures_test.go:\d+: dist: Local.Listen\("rpc"\)[^\n]*\n *the same on node-2`,
		"later: fails later":           `DIST-NODE-(EXIT-UNNOTICED|SERVE).*corrupt index`,
		"Serve: never stops":           `misbehaves has not returned within 500ms after its context ended:.*failures_test.go:\d+`,
		"Restart: fails to restart":    `cannot restart node-1.*DIST-NODE-SERVE.*torn log.*running: false`,
		"Restart: hangs in a restart":  `cannot restart node-1.*DIST-NODE-NOT-LISTENING.*serve.misbehaves has returned nil.*running: false`,
		"Stop: by itself":              `node-1: serve.listens was cut off`,
		"SIGTERM: hangs":               `node-1: serve.listensAndHandles has not returned.*signal_test.go:\d+`,
		"SIGTERM: returns early":       `listensAndHandles was cut off: it has returned, but a goroutine`,
		"SIGTERM: fails":               `listensAndHandles has stopped with an error: flush failed`,
		"TLS: ":                        `x509: .*set addresses = "ports"`,
		"dial: fails to restart":       `node-1 serves nothing on port http: it was restarted.*Serve`,
		"dial: ends with its call":     `node-1 serves nothing on port http: no server was started, or it has ended with the context`,
		"search: binds Addr":           `a trial could not run.*bind ListenAddr`,
		"search: fails to restart":     `found a failure.*torn log.*kill`,
		"search: a check fails":        `found a failure.*permission denied`,
	} {
		t.Run(what, func(t *testing.T) {
			t.Parallel()
			cmd := subject(t, what)
			if strings.Contains(want, "NOT-LISTENING") {
				// These cases wait for the whole start timeout. It also limits the handshake, which is slow on a busy machine.
				testenv.NeedExtended(t)
				cmd.Env = append(cmd.Env, "DIST_CLUSTER_START_TIMEOUT=10s", "DIST_CI_TIMEOUT_FACTOR=1")
			}
			if what == "role: " { // an overloaded machine would turn its timeout into a skip
				cmd.Env = append(cmd.Env, "DIST_STRICT=all")
			}
			out, err := cmd.CombinedOutput()
			if err == nil || !regexp.MustCompile("(?s)"+want).Match(out) || strings.Contains(string(out), "dist/internal/") {
				t.Errorf("%v; want a failure that matches %s, and no frames of dist:\n%s", err, want, out)
			}
		})
	}
}

func TestCallThatBlocks(t *testing.T) {
	testenv.NeedExtended(t) // it takes ten seconds
	t.Parallel()
	cmd := subject(t, "blocks: ")
	in, _ := cmd.StdinPipe()
	out, _ := cmd.StderrPipe()
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	line, _ := bufio.NewReader(out).ReadString('\n')
	in.Close()
	if err := cmd.Wait(); err != nil || !regexp.MustCompile(`the call of serve.serve is still running after 10s: serve.serve is at \S+serve_test.go:\d+ \[IO wait`).MatchString(line) {
		t.Errorf("%v; while the call was running: %q", err, line)
	}
}
