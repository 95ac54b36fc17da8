package standby

import (
	"bufio"
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"strings"
	"testing"
	"time"

	"github.com/distkit/dist"
)

// connect opens a connection. The function that it returns sends SQL there and reads one row.
func connect(t *testing.T, n *dist.Node) func(sql string, timeout time.Duration) (string, error) {
	t.Helper()
	host, port, _ := net.SplitHostPort(n.Addr("sql"))
	psql := exec.CommandContext(t.Context(), "psql", "-h", host, "-p", port, "-U", "postgres", "-qAt")
	in, _ := psql.StdinPipe()
	out, _ := psql.StdoutPipe()
	if err := psql.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { psql.Wait() })
	rows := bufio.NewReader(out)
	return func(sql string, timeout time.Duration) (string, error) {
		fmt.Fprintln(in, sql)
		out.(*os.File).SetReadDeadline(time.Now().Add(timeout))
		row, err := rows.ReadString('\n')
		return strings.TrimSpace(row), err
	}
}

// Each backend of PostgreSQL has its own session and process group. Faults reach them all.
//
//dist:nodes=1 program=primary timeout=1m
func TestSignalsReachBackends(t *testing.T) {
	if _, err := exec.LookPath("initdb"); err != nil {
		t.Skip("PostgreSQL is not installed, or its commands are not in PATH: apt install postgresql")
	}
	c := dist.Require(t)
	n := c.Node(0)
	ask := connect(t, n)
	const backends = "select string_agg(pid::text, ' ') from pg_stat_activity where backend_type <> 'autovacuum worker';"
	row, err := ask(backends, time.Minute)
	if err != nil {
		t.Fatal(err)
	}
	pids := strings.Fields(row)

	n.Pause()
	if row, err := ask("select 42;", 300*time.Millisecond); !errors.Is(err, os.ErrDeadlineExceeded) {
		t.Fatalf("a paused server answers: %q, %v", row, err)
	}
	n.Resume()
	// A busy backend would not notice that its parent has died.
	if row, err := ask("do $$ begin loop end loop; end $$;", time.Minute); row != "42" {
		t.Fatalf("after Resume: %q, %v", row, err)
	}
	for query(t, n, "select count(*) from pg_stat_activity where query like 'do %'") == "0" {
	}

	n.Kill()
	for _, pid := range pids {
		if title, _ := os.ReadFile("/proc/" + pid + "/cmdline"); len(title) > 0 {
			t.Errorf("process %s has survived Kill: %s", pid, title)
		}
	}
	for _, f := range c.Faults() {
		if f.Hits <= int64(len(pids)) {
			t.Errorf("%s has hit %d processes, want the server and its %d children", f.Kind, f.Hits, len(pids))
		}
	}
	n.Restart(t.Context()) // PostgreSQL refuses to start while an old backend has its shared memory
}
