package libraries

import (
	"context"
	"database/sql"
	"errors"
	"testing"
	"testing/fstest"

	"github.com/distkit/dist"
	"github.com/distkit/dist/examples/internal/expect"
	"github.com/distkit/dist/explore"
	"github.com/jackc/pgx/v5"
	tern "github.com/jackc/tern/v2/migrate"
	sqlmigrate "github.com/rubenv/sql-migrate"
	"github.com/uptrace/bun"
	"github.com/uptrace/bun/dialect/pgdialect"
	bunmigrate "github.com/uptrace/bun/migrate"
)

// Each migrator applies one transactional migration. Its table of versions is named after the run,
// so each run starts from nothing.

func migrateTern(ctx context.Context, k task) error {
	conn, err := pgx.Connect(ctx, dsn(k.Addr))
	if err != nil {
		return err
	}
	defer conn.Close(ctx)
	m, err := tern.NewMigrator(ctx, conn, k.ID)
	if err != nil {
		return err
	}
	m.AppendMigration("effect", effect(k.ID), "")
	return m.Migrate(ctx)
}

func migrateSQL(ctx context.Context, k task) error {
	db, err := sql.Open("pgx", dsn(k.Addr))
	if err != nil {
		return err
	}
	defer db.Close()
	source := sqlmigrate.MemoryMigrationSource{Migrations: []*sqlmigrate.Migration{{Id: "1", Up: []string{effect(k.ID)}}}}
	_, err = sqlmigrate.MigrationSet{TableName: k.ID}.ExecContext(ctx, db, "postgres", source, sqlmigrate.Up)
	return err
}

func migrateBun(ctx context.Context, k task) error {
	db, err := sql.Open("pgx", dsn(k.Addr))
	if err != nil {
		return err
	}
	defer db.Close()
	source := bunmigrate.NewMigrations()
	if err := source.Discover(fstest.MapFS{"1_effect.tx.up.sql": {Data: []byte(effect(k.ID))}}); err != nil {
		return err
	}
	m := bunmigrate.NewMigrator(bun.NewDB(db, pgdialect.New()), source,
		bunmigrate.WithTableName(k.ID), bunmigrate.WithMarkAppliedOnSuccess(k.Variant == "on_success"))
	if err := m.Init(ctx); err != nil {
		return err
	}
	_, err = m.Migrate(ctx)
	return err
}

func (db database) migratedOnce(ctx context.Context, id string, _ []error) error {
	switch n, err := db.effects(ctx, id); {
	case err != nil || n == 1:
		return err
	case n == 0:
		return errors.New("the migration was skipped")
	default:
		return errors.New("the migration was repeated")
	}
}

// These two record the version in the migration's transaction.
//
//dist:nodes=1 program=pg timeout=1m
//dist:nodes=2 group=app
func TestAtomicMigrators(t *testing.T) {
	need(t, "initdb")
	c := dist.Require(t)
	app, db := c.Group("app"), connect(t, c)
	t.Run("tern", func(t *testing.T) {
		explore.Exchanges(t, app, onNode(migrateTern, db.addr, ""), db.migratedOnce)
	})
	t.Run("sql-migrate", func(t *testing.T) {
		explore.Exchanges(t, app, onNode(migrateSQL, db.addr, ""), db.migratedOnce)
	})
}

// bun records it before the transaction or, with an option, after it.
//
//dist:nodes=1 program=pg timeout=1m
//dist:nodes=2 group=app
func TestBun(t *testing.T) {
	need(t, "initdb")
	c := dist.Require(t)
	app, db := c.Group("app"), connect(t, c)
	ways := explore.Only("lost-reply", "lost-request", "kill") // concurrent calls would need Migrator.Lock
	for _, tt := range []struct {
		variant, symptom, lose string
		effects                int
	}{
		{"defaults", "skipped", "INSERT INTO effects", 0},
		{"on_success", "repeated", "commit", 2},
	} {
		t.Run("sweep/"+tt.variant, func(t *testing.T) {
			expect.Failure(t, "the migration was "+tt.symptom, func(t testing.TB) {
				explore.Exchanges(t, app, onNode(migrateBun, db.addr, tt.variant), db.migratedOnce, ways)
			})
		})
		t.Run("directed/"+tt.variant, func(t *testing.T) {
			k := task{loseReply(t, db.addr, tt.lose), tt.variant, tt.variant}
			if migrateBun(t.Context(), k) == nil {
				t.Fatal("the broken connection was not reported")
			}
			must(t, migrateBun(t.Context(), k))
			db.wantEffects(t, k.ID, tt.effects)
		})
	}
}
