package workload_test

import (
	"fmt"
	"math/rand/v2"

	"github.com/distkit/dist/workload"
)

// A transfer moves money between two accounts. The zero transfer only reads the balances.
type transfer struct{ From, To, Amount int }

// balances has an element for each account. All start at zero, and may be overdrawn.
type balances [3]int

func nextTransfer(r *rand.Rand, write bool) transfer {
	if !write {
		return transfer{}
	}
	return transfer{From: r.IntN(3), To: r.IntN(3), Amount: 1 + r.IntN(100)}
}

func checkTotals(ops []workload.Operation[transfer, balances]) (found []workload.Anomaly) {
	for i, op := range ops {
		if total := op.Out[0] + op.Out[1] + op.Out[2]; !op.Write && total != 0 {
			found = append(found, workload.Anomaly{
				Name:    "wrong total",
				Summary: fmt.Sprintf("the balances add up to %d", total),
				Ops:     []int{i},
			})
		}
	}
	return found
}

// Check that a bank neither creates nor loses money.
//
// This is the body of a test with:
//
//	//dist:nodes=1
func ExampleCustom() {
	t, c := exampleT, exampleCluster // in your test: c := dist.Require(t)

	spec := workload.Spec[transfer, balances]{Name: "bank", Next: nextTransfer, Check: checkTotals}
	w := workload.Custom(t, c, spec, dialBank) // dialBank returns your CustomClient
	if err := w.Await(500)(t.Context()); err != nil {
		t.Fatal(err)
	}
	w.Check()
}
