package libraries

import (
	"context"
	"database/sql"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"github.com/distkit/dist"
	"github.com/distkit/dist/examples/internal/expect"
	"github.com/distkit/dist/explore"
	_ "github.com/jackc/pgx/v5/stdlib"
	_ "github.com/lib/pq"
)

var otherBuild = flag.Bool("other", false, "the test was built with GOWORK=other.work")

// insert calls Exec once. The variant is the driver's name.
func insert(ctx context.Context, k task) error {
	db, err := sql.Open(k.Variant, dsn(k.Addr))
	if err != nil {
		return err
	}
	defer db.Close()
	_, err = db.ExecContext(ctx, effect(k.ID))
	return err
}

// oncePerCall is the contract of driver.ErrBadConn, on which database/sql retries: a driver must
// not return it if the server may have acted.
func (db database) oncePerCall(ctx context.Context, id string, calls []error) error {
	n, err := db.effects(ctx, id)
	if err == nil && n > len(calls) {
		err = fmt.Errorf("%d rows after %d Exec", n, len(calls))
	}
	return err
}

func insertsTwice(t *testing.T, app *dist.Cluster, db database, driver string) {
	t.Run("sweep", func(t *testing.T) {
		expect.Failure(t, `\(INSERT INTO effects.*\s+2 rows after 1 Exec`, func(t testing.TB) {
			explore.Exchanges(t, app, onNode(insert, db.addr, driver), db.oncePerCall)
		})
	})
	t.Run("directed", func(t *testing.T) {
		must(t, insert(t.Context(), task{loseReply(t, db.addr, "INSERT"), "directed", driver}))
		db.wantEffects(t, "directed", 2)
	})
}

//dist:nodes=1 program=pg timeout=1m
//dist:nodes=2 group=app
func TestPq(t *testing.T) {
	need(t, "initdb")
	c := dist.Require(t)
	app, db := c.Group("app"), connect(t, c)
	insertsTwice(t, app, db, "postgres")
	t.Run("control", func(t *testing.T) {
		allButEOF := explore.Only("lost-reply", "lost-request", "kill", "held", "late", "outage", "reply-outage")
		explore.Exchanges(t, app, onNode(insert, db.addr, "postgres"), db.oncePerCall, allButEOF)
	})
}

//dist:nodes=1 program=pg timeout=1m
//dist:nodes=2 group=app
func TestPgx(t *testing.T) {
	need(t, "initdb")
	c := dist.Require(t)
	app, db := c.Group("app"), connect(t, c)
	if *otherBuild {
		insertsTwice(t, app, db, "pgx")
	} else {
		explore.Exchanges(t, app, onNode(insert, db.addr, "pgx"), db.oncePerCall)
	}
}

// A binary can have only one release of a module, so the old one needs a build of its own.
func TestOldPgx(t *testing.T) {
	need(t, "initdb")
	work, err := filepath.Abs("other.work")
	must(t, err)
	cmd := exec.CommandContext(t.Context(), "go", "test", "-count=1", "-v", "-run=^TestPgx$", "-other")
	cmd.Env = append(os.Environ(), "GOWORK="+work)
	out, err := cmd.CombinedOutput()
	t.Logf("%s", out)
	must(t, err)
}
