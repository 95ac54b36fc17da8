package postgres

import (
	"context"
	"fmt"
	"math/rand/v2"
	"testing"

	"github.com/jackc/pgx/v5"

	"github.com/distkit/dist"
	"github.com/distkit/dist/workload"
)

// A transfer moves money between ten accounts. The zero transfer reads all balances.
type transfer struct{ From, To, Amount int }

var bank = workload.Spec[transfer, []int]{
	Name: "bank",
	Next: func(r *rand.Rand, write bool) transfer {
		if !write {
			return transfer{}
		}
		return transfer{From: r.IntN(10), To: r.IntN(10), Amount: 1 + r.IntN(9)}
	},
	Check: func(ops []workload.Operation[transfer, []int]) (found []workload.Anomaly) {
		for i, op := range ops {
			total := 0
			for _, balance := range op.Out {
				total += balance
			}
			if !op.Write && total != 1000 {
				found = append(found, workload.Anomaly{Name: "wrong total", Summary: fmt.Sprintf("the accounts hold %d, not 1000", total), Ops: []int{i}})
			}
		}
		return found
	},
}

// checkBank runs the bank on new accounts, at one of PostgreSQL's levels.
func checkBank(t testing.TB, c *dist.Cluster, level pgx.TxIsoLevel) {
	t.Helper()
	execute(t, c, `drop table if exists accounts; create table accounts as select id, 100 as balance from generate_series(0, 9) id`)
	w := workload.Custom(t, c, bank, func(n *dist.Node) (workload.CustomClient[transfer, []int], error) {
		conn, err := connect(t.Context(), n)
		return teller{conn, level}, err
	}, workload.Clients(4))
	w.Check()
}

// teller is the adapter. It computes new balances itself, which loses updates below repeatable read.
type teller struct {
	conn  *pgx.Conn
	level pgx.TxIsoLevel
}

func (t teller) Do(ctx context.Context, in transfer) (balances []int, err error) {
	err = pgx.BeginTxFunc(ctx, t.conn, pgx.TxOptions{IsoLevel: t.level}, func(tx pgx.Tx) error {
		err := tx.QueryRow(ctx, `select array_agg(balance order by id) from accounts`).Scan(&balances)
		if err != nil || in.Amount == 0 {
			return err
		}
		balances[in.From] -= in.Amount
		balances[in.To] += in.Amount
		_, err = tx.Exec(ctx, `update accounts set balance = ($1::int[])[id + 1] where id in ($2, $3)`, balances, in.From, in.To)
		return err
	})
	return balances, markRollback(err)
}

func (t teller) Close() error { return t.conn.Close(context.Background()) }
