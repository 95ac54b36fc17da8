package requestkind

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"github.com/distkit/dist/internal/failure/evidence"
)

type (
	order struct {
		ID, Price int
		op        string
		At        time.Time
	}
	buy   struct{}
	sell  struct{}
	oneOf struct {
		Buy  *buy
		Sell *sell
	}
	cycle struct {
		Next *cycle
		Sell bool
	}
)

func subjects(l evidence.List) (all []string) {
	for _, item := range l.Unmet() {
		all = append(all, item.Subject)
	}
	return all
}

func TestEvidence(t *testing.T) {
	verbs := []string{"buy", "sell"}
	// sale is 1 for a sale, and otherwise 0.
	for want, request := range map[string]func(id, sale int) any{
		".op=sell":            func(id, sale int) any { return order{id, sale * id, verbs[sale], time.Unix(int64(id), 0)} },
		".(requestkind.sell)": func(_, sale int) any { return []any{buy{}, sell{}}[sale] },
		".Sell!=nil":          func(_, sale int) any { return []*oneOf{{Buy: new(buy)}, {Sell: new(sell)}}[sale] },
		"=POST items sell":    func(id, sale int) any { return fmt.Sprintf("POST /items/%d/%s", id, verbs[sale]) },
		"=do sell":            func(id, sale int) any { return fmt.Appendf(nil, `{"do": %q, "id": %d}`, verbs[sale], id) },
		"[0]=1":               func(id, sale int) any { return [2]int{sale, id} },
		".do=sell":            func(id, sale int) any { return map[string]any{"do": verbs[sale], "id": id, "note": nil} },
		"<0":                  func(id, sale int) any { return (1 - 2*sale) * id },
		".Sell=true":          func(_, sale int) any { c := new(cycle); c.Next = c; return cycle{c, sale == 1} },
	} {
		run := func(salesWork bool) evidence.List {
			r := rand.New(rand.NewPCG(1, 1))
			var calls []Call
			for i := range 300 {
				sale, outage := r.IntN(2), i >= 50 && i < 200
				calls = append(calls, Call{In: request(1+r.IntN(1000), sale), OK: !outage && (salesWork || sale == 0), Error: fmt.Sprint("error ", sale)})
			}
			return EvidenceItems("", calls)
		}
		broken, sound := run(false), run(true)
		if got := broken.Unmet(); len(got) != 1 || got[0].Subject != want || !strings.Contains(got[0].Why, "error 1") {
			t.Errorf("got %v, want %s with its error", got, want)
		}
		if got := subjects(sound); got != nil {
			t.Errorf("%s: an outage leaves the gaps %q", want, got)
		}
		if got := subjects(broken.With(sound...)); got != nil {
			t.Errorf("%s: another trial does not meet %q", want, got)
		}
	}
}

// Under contention, some account often has no successful transfer.
func TestContentionIsNoGap(t *testing.T) {
	for seed := range uint64(50) {
		r := rand.New(rand.NewPCG(seed, 1))
		var calls []Call
		for range 200 {
			calls = append(calls, Call{In: struct{ From, To, Amount int }{r.IntN(10), r.IntN(10), 1 + r.IntN(9)}, OK: r.IntN(10) == 0})
		}
		if got := subjects(EvidenceItems("", calls)); got != nil {
			t.Errorf("seed %d: %q", seed, got)
		}
	}
}
