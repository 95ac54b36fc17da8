//go:build linux

package runs

import (
	"context"
	"crypto/rand"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/moby/moby/client"

	"github.com/distkit/dist/engines/docker/e2e/images"
	"github.com/distkit/dist/internal/failure/artifacts"
	"github.com/distkit/dist/internal/failure/events"
	"github.com/distkit/dist/internal/testenv/e2e"
)

// up starts containers that stay up for tests, and returns a function that runs other commands in the same environment.
func up(t *testing.T, env string) (r *e2e.Run, beside func(b *e2e.Binary, args ...string) *e2e.Run) {
	t.Helper()
	images.Need(t)
	r = e2e.NewRun(t, distkit, env, "up", "plain", "-nodes=1")
	r.Cmd.Dir = tests.Dir()
	beside = func(b *e2e.Binary, args ...string) *e2e.Run {
		other := e2e.NewRun(t, b, env, args...)
		other.Cmd.Dir, other.Cmd.Env = tests.Dir(), append(other.Cmd.Env, "XDG_CACHE_HOME="+r.Cache, "TMPDIR="+r.Tmp)
		return other
	}
	t.Cleanup(func() { beside(distkit, "down", "-all").Cmd.Run() })
	if err := r.Cmd.Run(); err != nil {
		t.Fatalf("%v\n%s", err, r.Out.String())
	}
	return r, beside
}

// Containers stay up from one test run to the next, as processes do.
func TestUp(t *testing.T) {
	t.Parallel()
	r, beside := up(t, "")
	addr := `127\.[\d.]+:\d+`
	if images.Direct(t) {
		addr = `[\d.]+:8080`
	}
	beside(distkit, "ps").Check(t, 0, `plain-\S+: 1 node of plain, up for .*by distkit up`, `node-1 +pid \d+ +http=`+addr)
	// The daemon hands output on a moment late, and the reset after a test empties the logs.
	for deadline := time.Now().Add(time.Minute); !strings.Contains(beside(distkit, "logs").Check(t, 0), "node-1 | "); {
		if time.Now().After(deadline) {
			t.Fatal("distkit logs shows no line of the node")
		}
	}
	beside(distkit, "logs").Check(t, 0, `node-1 \| .* serves at :8080`)
	beside(tests, "-test.run=^Test(Starts|Kills)$", "-test.v").Check(t, 0,
		`(?s)TestStarts.*: reused node-1 .* is up, owned by distkit up; .*TestKills.*: reused node-1 .*node-1 killed .*node-1 restarted`)
	beside(distkit, "down", "plain").Check(t, 0, `ended plain-`)
	gone(t, r)
}

// A running cluster no longer matches once its image's name refers to another image.
func TestUpAfterRetag(t *testing.T) {
	t.Parallel()
	daemon, name := images.Need(t), "localhost/dist-tests:"+strings.ToLower(rand.Text())
	tag := func(source string) {
		if _, err := daemon.ImageTag(t.Context(), client.ImageTagOptions{Source: "localhost/dist-tests:" + source, Target: name}); err != nil {
			t.Fatal(err)
		}
	}
	tag("one")
	t.Cleanup(func() { daemon.ImageRemove(context.Background(), name, client.ImageRemoveOptions{}) })
	_, beside := up(t, "DIST_PROGRAM_PLAIN_IMAGE="+name)
	beside(distkit, "up", "plain", "-nodes=1").Check(t, 0, `is already up`)
	tag("database")
	// That image is never healthy, and so the start fails.
	again := beside(distkit, "up", "plain", "-nodes=1")
	again.Cmd.Env = append(again.Cmd.Env, "DIST_CLUSTER_START_TIMEOUT=1s", "DIST_FALLBACK_RETRIES=0")
	again.Check(t, 1, `another build of the program`, `!is already up`)
}

// An owner that is killed leaves nothing behind.
func TestUpKilled(t *testing.T) {
	t.Parallel()
	r, beside := up(t, "")
	pid := regexp.MustCompile(`\(pid (\d+), kept\)`).FindStringSubmatch(beside(distkit, "ps").Check(t, 0))
	if pid == nil {
		t.Fatal("dist ps does not name the owner")
	}
	owner, _ := strconv.Atoi(pid[1])
	if err := syscall.Kill(owner, syscall.SIGKILL); err != nil {
		t.Fatal(err)
	}
	gone(t, r)
}

// The artifacts of a failed run have the output of its containers, and their events.
func TestArtifacts(t *testing.T) {
	t.Parallel()
	images.Need(t)
	r := e2e.NewRun(t, tests, "", "-test.run=^Test(Fails|Kills)$")
	r.Check(t, 1, `node-1's last log lines:\n +node-1 \| .* serves at :8080`, `dist: artifacts: `)
	kept, err := artifacts.Runs(filepath.Join(r.Cache, "dist", "artifacts"))
	if err != nil || len(kept) != 1 {
		t.Fatalf("kept are %v, %v", kept, err)
	}
	for _, file := range []string{"TestFails.node-1.log", "merged.log"} {
		text, err := os.ReadFile(filepath.Join(kept[0].Dir, file))
		if err != nil || len(e2e.Wrong(string(text), `serves at :8080`)) > 0 {
			t.Errorf("%s: %q, %v", file, text, err)
		}
	}
	count := make(map[events.Kind]int)
	for _, e := range e2e.Recorded(t, kept[0].Events).Events {
		count[e.Kind]++
		if (e.Kind == events.Start || e.Kind == events.Exit) && (e.PID == 0 || e.Node == "" || e.Cluster == "") {
			t.Errorf("%+v", e)
		}
	}
	for kind, least := range map[events.Kind]int{events.Lease: 2, events.Start: 2, events.Exit: 2, events.Log: 1, events.Fault: 2} {
		if count[kind] < least {
			t.Errorf("%d events of kind %s, want %d", count[kind], kind, least)
		}
	}
}
