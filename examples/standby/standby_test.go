// Package standby tests PostgreSQL with a standby: it takes over when the primary is killed, and
// falls behind while it is isolated.
package standby

import (
	"net"
	"os/exec"
	"strings"
	"testing"
	"time"

	"github.com/distkit/dist"
)

// query runs SQL on a node and returns what psql prints.
func query(t testing.TB, n *dist.Node, sql string) string {
	t.Helper()
	host, port, _ := net.SplitHostPort(n.Addr("sql"))
	out, err := exec.CommandContext(t.Context(), "psql", "-h", host, "-p", port, "-U", "postgres", "-qAtc", sql).CombinedOutput()
	if err != nil {
		t.Errorf("%s: %s: %v\n%s", n.Name(), sql, err, out)
	}
	return strings.TrimSpace(string(out))
}

func needPostgres(t *testing.T) {
	t.Helper()
	if _, err := exec.LookPath("initdb"); err != nil {
		t.Skip("PostgreSQL is not installed, or its commands are not in PATH: apt install postgresql")
	}
}

//dist:nodes=1 program=primary
//dist:nodes=1 program=standby timeout=1m
func TestStandbyTakesOver(t *testing.T) {
	needPostgres(t)
	c := dist.Require(t)
	primary, standby := c.Group("primary").Node(0), c.Group("standby").Node(0)
	query(t, primary, "create table orders (id int)")
	query(t, primary, "insert into orders select generate_series(1, 1000)")
	for written := query(t, primary, "select pg_current_wal_lsn()"); query(t, standby, "select pg_last_wal_replay_lsn() >= '"+written+"'") != "t"; {
		time.Sleep(10 * time.Millisecond)
	}
	primary.Kill()
	if got := query(t, standby, "select count(*) from orders"); got != "1000" {
		t.Errorf("the standby has %s orders", got)
	}
	query(t, standby, "select pg_promote()")
	query(t, standby, "insert into orders values (1001)")
}

// Replication runs between two children of the servers, each in a session of its own.
//
//dist:nodes=1 program=primary
//dist:nodes=1 program=standby timeout=1m
func TestIsolateStopsReplication(t *testing.T) {
	needPostgres(t)
	c := dist.Require(t)
	primary, standby := c.Group("primary").Node(0), c.Group("standby").Node(0)
	await := func(n *dist.Node, sql, want string) {
		t.Helper()
		dist.Eventually(t, 30*time.Second, func(t testing.TB) {
			if got := query(t, n, sql); got != want {
				t.Errorf("%s: %s: got %s, want %s", n.Name(), sql, got, want)
			}
		})
	}
	query(t, primary, "create table orders (id int)")
	await(standby, "select count(*) from orders", "0")

	c.Isolate(standby)
	query(t, primary, "insert into orders values (1)")
	query(t, primary, "alter system set wal_sender_timeout = '1s'")
	query(t, primary, "select pg_reload_conf()")
	await(primary, "select count(*) from pg_stat_replication", "0") // it has given up on the standby
	if got := query(t, standby, "select count(*) from orders"); got != "0" {
		t.Errorf("the isolated standby has %s orders", got)
	}

	c.Heal()
	await(standby, "select count(*) from orders", "1")
}
