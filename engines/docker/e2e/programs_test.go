package e2e

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/distkit/dist"
	"github.com/distkit/dist/engines/docker/e2e/images"
)

func get(t *testing.T, n *dist.Node, path string) string {
	t.Helper()
	text, err := ask(t.Context(), http.MethodGet, n.Addr("http"), path, "")
	if err != nil {
		t.Fatalf("%s: %v", n.Name(), err)
	}
	return text
}

func put(t *testing.T, n *dist.Node, file, text string) {
	t.Helper()
	if _, err := ask(t.Context(), http.MethodPut, n.Addr("http"), "/file"+file, text); err != nil {
		t.Fatalf("%s: %v", n.Name(), err)
	}
}

// wants are what a node's server answers, by path.
type wants map[string]string

func (w wants) check(t *testing.T, n *dist.Node) {
	t.Helper()
	for path, want := range w {
		if got := get(t, n, path); got != want {
			t.Errorf("%s has %s = %q, want %q", n.Name(), path, got, want)
		}
	}
}

func waitLog(t *testing.T, n *dist.Node, pattern string) string {
	t.Helper()
	line, err := n.WaitLog(t.Context(), pattern)
	if err != nil {
		t.Fatal(err)
	}
	return line
}

//dist:nodes=1 program=plain
func TestImageAsItIs(t *testing.T) {
	n := require(t).Node(0)
	wants{"/args": "-listen=:8080", "/user": "1000", "/env/COLOUR": "image", "/env/HOSTNAME": "node-1", "/env/DOCKER_HOST": ""}.check(t, n)
	if images.Direct(t) && !strings.HasSuffix(n.Addr("http"), ":8080") {
		t.Errorf("the image exposes port 8080, and the address is %s", n.Addr("http"))
	}
	if n.PID() == 0 {
		t.Error("the container has no process")
	}
	if err := n.Stop(t.Context()); err != nil {
		t.Fatal(err)
	}
	waitLog(t, n, "ends by user defined signal 1") // STOPSIGNAL SIGUSR1
}

//dist:nodes=2 program=full
func TestSectionOfImage(t *testing.T) {
	c := require(t, dist.Args("more"), dist.Env("MORE={{.Index}}"))
	for i, n := range c.Nodes() {
		wants{
			"/user": "0", "/env/COLOUR": "green", "/env/VERSION": "one", "/env/PEERS": strings.Join(c.Addrs("admin"), ","), "/env/MORE": fmt.Sprint(i),
			"/file/etc/server/server.conf": "name = " + n.Name() + "\n",
			"/file/data/init":              "volume",
		}.check(t, n)
		args := strings.Fields(get(t, n, "/args"))
		if !slices.Contains(args, n.Addr("http")) || !slices.Contains(args, n.Name()) || args[len(args)-1] != "more" {
			t.Errorf("%s has the arguments %q", n.Name(), args)
		}
		if _, err := ask(t.Context(), http.MethodGet, n.Addr("admin"), "/user", ""); err != nil {
			t.Errorf("the second port of %s: %v", n.Name(), err)
		}
	}
	n := c.Node(0)
	if err := n.Stop(t.Context()); err != nil {
		t.Fatal(err)
	}
	waitLog(t, n, "ends by interrupt") // stop.signal
}

//dist:nodes=1 program=table
func TestPortsByNumber(t *testing.T) {
	n := require(t).Node(0)
	if images.Direct(t) && (!strings.HasSuffix(n.Addr("http"), ":8080") || !strings.HasSuffix(n.Addr("admin"), ":8081")) {
		t.Errorf("the addresses are %s and %s", n.Addr("http"), n.Addr("admin"))
	}
	for _, port := range []string{"http", "admin"} {
		if version, err := ask(t.Context(), http.MethodGet, n.Addr(port), "/env/VERSION", ""); version != "two" || err != nil {
			t.Errorf("port %s: %q, %v", port, version, err)
		}
	}
}

// The two tests of a pair are identical, and the second reuses the cluster of the first. With -count,
// the first also reuses the cluster of the second.

//dist:nodes=1 program=plain
func TestFresh1(t *testing.T) { startsWith(t, "missing") }

//dist:nodes=1 program=plain
func TestFresh2(t *testing.T) { startsWith(t, "missing") }

//dist:nodes=1 program=exec
func TestReset1(t *testing.T) { startsWith(t, "missing", "reset-node-1") }

//dist:nodes=1 program=exec
func TestReset2(t *testing.T) { startsWith(t, "reset-node-1") }

//dist:nodes=1 program=kept
func TestKept1(t *testing.T) { startsWith(t, "missing", "green") }

//dist:nodes=1 program=kept
func TestKept2(t *testing.T) { startsWith(t, "green") }

// startsWith looks for data of an earlier test, and leaves some.
func startsWith(t *testing.T, want ...string) {
	t.Helper()
	n := require(t).Node(0)
	colour, err := ask(t.Context(), http.MethodGet, n.Addr("http"), "/file/data/colour", "")
	if err != nil && strings.Contains(err.Error(), "no such file") {
		colour = "missing"
	}
	if !slices.Contains(want, colour) {
		t.Errorf("the test begins with %q, want %q", colour, want)
	}
	put(t, n, "/data/colour", "green")
}

//dist:nodes=1 program=plain shared
func TestShared1(t *testing.T) { t.Parallel(); together(t, "one", "two") }

//dist:nodes=1 program=plain shared
func TestShared2(t *testing.T) { t.Parallel(); together(t, "two", "one") }

// together returns when both tests have the cluster at the same time.
func together(t *testing.T, mine, other string) {
	n := require(t).Node(0)
	put(t, n, "/data/"+mine, "here")
	dist.Eventually(t, 20*time.Second, func(t testing.TB) {
		if _, err := ask(t.Context(), http.MethodGet, n.Addr("http"), "/file/data/"+other, ""); err != nil {
			t.Error(err)
		}
	})
}

//dist:group=plain nodes=1 program=plain
//dist:group=follower nodes=1 program=follower
//dist:group=late nodes=1 program=second late
func TestGroups(t *testing.T) {
	c := require(t)
	leader, follower, late := c.Group("plain").Node(0), c.Group("follower").Node(0), c.Group("late").Node(0)
	wants{"/env/LEADER": leader.Addr("http"), "/file/data/leader": leader.Addr("http"), "/ask/" + leader.Addr("http") + "/env/HOSTNAME": "plain-1"}.check(t, follower)
	if late.Running() {
		t.Error("the late node runs before it is started")
	}
	if err := late.Restart(t.Context()); err != nil {
		t.Fatal(err)
	}
	wants{"/ask/" + late.Addr("http") + "/env/VERSION": "two"}.check(t, follower)
}

//dist:nodes=1 program=plain
func TestRestarts(t *testing.T) {
	n, ctx := require(t).Node(0), t.Context()
	addr := n.Addr("http")
	for _, file := range []string{"/data/colour", "/tmp/colour"} {
		put(t, n, file, "green")
	}
	for _, end := range []func() error{func() error { return nil }, n.Kill, func() error { return n.Stop(ctx) }} {
		if err := end(); err != nil {
			t.Fatal(err)
		}
		if err := n.Restart(ctx); err != nil {
			t.Fatal(err)
		}
		wants{"/file/data/colour": "green", "/file/tmp/colour": "green"}.check(t, n)
	}
	if err := n.RestartAs(ctx, "second"); err != nil {
		t.Fatal(err)
	}
	wants{"/env/VERSION": "two", "/file/data/colour": "green"}.check(t, n)
	if n.Addr("http") != addr {
		t.Errorf("the address was %s and is %s", addr, n.Addr("http"))
	}
	if _, err := ask(ctx, http.MethodGet, addr, "/file/tmp/colour", ""); err == nil {
		t.Error("another image has a file that was in no volume")
	}
}

//dist:nodes=2 late=1 program=second
func TestSettingsHoldUntilTheNextStart(t *testing.T) {
	c, ctx := require(t), t.Context()
	peer, n := c.Node(0), c.Node(1)
	if !peer.Running() || n.Running() {
		t.Fatal("late=1 has not kept exactly the last node down")
	}
	// The program's own argument has an address, which depends on the daemon.
	check := func(when string, n *dist.Node, greeting string, added ...string) {
		t.Helper()
		args := strings.Fields(get(t, n, "/args"))
		if len(args) == 0 || !strings.HasPrefix(args[0], "-listen=") || !slices.Equal(args[1:], added) {
			t.Errorf("%s, %s has the arguments %q, want -listen and %q", when, n.Name(), args, added)
		}
		if got := get(t, n, "/env/GREETING"); got != greeting {
			t.Errorf("%s, %s has GREETING=%q, want %q", when, n.Name(), got, greeting)
		}
	}
	n.Start(ctx, dist.Args("join", "{{.Name}}"), dist.Env("GREETING=hello from {{.Name}}"))
	check("after Start", n, "hello from node-2", "join", "node-2")
	check("after the start of its peer", peer, "")
	n.Restart(ctx)
	check("after Restart", n, "hello from node-2", "join", "node-2")
	n.Kill()
	n.Start(ctx)
	check("after a Start without settings", n, "")
}

// A program may write over its files, and so may its init commands.
//
//dist:nodes=1 program=writer
func TestFilesStayAsTheyAre(t *testing.T) {
	n, ctx := require(t).Node(0), t.Context()
	file := get(t, n, "/env/DIR") + "/server.conf"
	wants{"/file" + file: "of init"}.check(t, n)
	put(t, n, file, "of the program")
	for _, again := range []func() error{func() error { return n.Restart(ctx) }, func() error { return n.RestartAs(ctx, "writer-two") }} {
		if err := again(); err != nil {
			t.Fatal(err)
		}
		wants{"/file" + file: "of the program"}.check(t, n)
	}
	if text := get(t, n, "/file"+get(t, n, "/env/DIR")+"/two.conf"); !strings.Contains(text, n.Name()) {
		t.Errorf("the file that only the new program has is %q", text)
	}
}

//dist:nodes=1 program=plain
func TestExit(t *testing.T) {
	n, ctx := require(t).Node(0), t.Context()
	ask(ctx, http.MethodPost, n.Addr("http"), "/exit/3", "") // the server exits without answering
	exit, err := n.Wait(ctx)
	if exit.Code != 3 || err != nil {
		t.Errorf("it has ended with %v, %v; want exit status 3", exit, err)
	}
	waitLog(t, n, "told to exit with 3")
}

// The cluster ends although its container lacks several ports of another group.
//
//dist:nodes=1 program=plain
//dist:nodes=1 group=app ports=api,admin
func TestEndsBesideOtherPorts(t *testing.T) {
	wants{"/env/VERSION": "one"}.check(t, require(t).Group("plain").Node(0))
}
