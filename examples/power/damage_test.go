package power

import (
	"path/filepath"
	"strings"
	"testing"

	"github.com/distkit/dist"
)

// fill writes some entries to an empty database.
func fill(t *testing.T, n *dist.Node, d database) {
	t.Helper()
	if err := d.open(t.Context(), n); err != nil {
		t.Fatal(err)
	}
	if last, err := d.last(t.Context(), n, 0); last != 0 || err != nil {
		t.Fatalf("a new database has %d entries: %v", last, err)
	}
	for i := 1; i <= 10; i++ {
		if err := d.put(t.Context(), n, entry{N: i}); err != nil {
			t.Fatal(err)
		}
	}
}

// refuses checks that a server notices damage, and that its replacement works.
func refuses(t *testing.T, n *dist.Node, d database, why string) {
	t.Helper()
	if err := n.Restart(t.Context()); err == nil || !strings.Contains(err.Error(), why) {
		t.Errorf("the restart should fail with %q: %v", why, err)
	}
	n.Replace(t.Context())
	fill(t, n, d)
}

// etcd's log has 64 MB, of which these entries take the first few tens of kB.
//
//dist:nodes=1 program=etcd
func TestEtcdDamaged(t *testing.T) {
	t.Parallel()
	n, ctx, d := dist.Require(t).Node(0), t.Context(), etcd()
	fill(t, n, d)
	n.Kill()
	n.Disk().Files("*.wal").Truncate(5)
	n.Restart(ctx) // it treats that as a torn write, and keeps a copy of the log that it repairs
	if copies, _ := filepath.Glob(filepath.Join(n.Dir(), "data/member/wal/*.broken")); copies == nil {
		t.Error("etcd has not noticed the truncation")
	}

	n.Kill()
	n.Disk().Files("*.wal").Offset(10_000).FlipBits(1)
	refuses(t, n, d, "crc mismatch")
}

//dist:nodes=1 program=postgres
func TestPostgreSQLDamaged(t *testing.T) {
	t.Parallel()
	needs(t, "postgres")
	needs(t, "psql")
	n, d := dist.Require(t).Node(0), postgres()
	fill(t, n, d)
	n.Kill()
	n.Disk().Files("pg_control").Offset(0).FlipBits(1)
	refuses(t, n, d, "incorrect checksum in control file")
}
