package stacks

import (
	"context"
	"strings"
	"testing"

	"gorm.io/driver/mysql"
	"gorm.io/driver/postgres"
	"gorm.io/gorm"
	"gorm.io/gorm/clause"
	"gorm.io/gorm/logger"

	"github.com/distkit/dist"
	"github.com/distkit/dist/explore"
)

type (
	TopUp  struct{ ID string }
	Wallet struct {
		ID      string
		Balance int
	}
)

func openGORM(url string) *gorm.DB {
	dialect := mysql.Open(url)
	if strings.HasPrefix(url, "postgres:") {
		dialect = postgres.Open(url)
	}
	return must(gorm.Open(dialect, &gorm.Config{Logger: logger.Discard}))
}

// serveTopUps credits a wallet once. Its mistake is to ignore an error, which a broken connection hides: the commit fails too.
func serveTopUps(ctx context.Context, buggy bool) error {
	db := openGORM(dist.Self(ctx).Group("db").URL())
	return serve(ctx, func(ctx context.Context, id string) error {
		return db.WithContext(ctx).Transaction(func(tx *gorm.DB) error {
			if r := tx.Clauses(clause.OnConflict{DoNothing: true}).Create(&TopUp{id}); r.Error != nil || r.RowsAffected == 0 {
				return r.Error
			}
			if err := tx.Model(&Wallet{ID: id}).Update("balance", gorm.Expr("balance + ?", 10)).Error; !buggy {
				return err
			}
			return nil
		})
	})
}

func topUps(t *testing.T, c *dist.Cluster, buggy bool) scenario {
	db := openGORM(c.Group("db").URL())
	t.Cleanup(func() { must(db.DB()).Close() })
	must(0, db.AutoMigrate(&TopUp{}, &Wallet{}))
	dist.Serve(t.Context(), c.Group("api"), serveTopUps, buggy)
	return scenario{
		request: request,
		check: func(ctx context.Context, id string, _ []error) error {
			w := Wallet{ID: id}
			err := db.WithContext(ctx).First(&w).Error
			return wantCount("cents", w.Balance, 10, err)
		},
		options: []explore.Option{explore.Before(func(ctx context.Context, _ *dist.Node, id string) error {
			return db.WithContext(ctx).Create(&Wallet{ID: id}).Error
		})},
		labels:  []string{"START TRANSACTION", "prepare INSERT INTO `top_ups`", "INSERT INTO `top_ups`", "UPDATE `wallets`", "COMMIT"},
		failure: `\(UPDATE .* refuses it with an error:\s+got 0 cents`,
	}
}

//dist:nodes=1 group=db program=mariadb
//dist:nodes=2 group=api ports=ready
func TestGORM(t *testing.T) { sweepBoth(t, topUps) }

// PostgreSQL aborts the transaction after an error, so there the same code is correct. A made-up error would accuse it.
//
//dist:nodes=1 group=db program=postgres
//dist:nodes=2 group=api ports=ready
func TestGORMOnPostgres(t *testing.T) {
	c := dist.Require(t)
	s := topUps(t, c, true)
	explore.Exchanges(t, c.Group("api"), s.request, s.check, s.options...)
}
