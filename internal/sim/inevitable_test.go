package sim

import (
	"math/rand/v2"
	"testing"
	"time"
)

// Before the cause, a continuation fails by chance.
func TestBisect(t *testing.T) {
	const end, runs = 5 * time.Second, 200
	for chance, wantExact := range map[float64]int{0: runs, 0.5: runs * 95 / 100} {
		mostTrials := 23 + int(130*chance)
		r, exact, trials := rand.New(rand.NewPCG(1, 1)), 0, 0
		for range runs {
			cause := time.Duration(r.Int64N(int64(end)))
			got, err := bisect(end, func(at time.Duration) (bool, error) {
				trials++
				return at >= cause || r.Float64() < chance, nil
			})
			if err != nil || got > cause+resolution {
				t.Fatalf("got %v, %v; want at most %v", got, err, cause)
			}
			if got >= cause {
				exact++
			}
		}
		if exact < wantExact || trials > mostTrials*runs {
			t.Errorf("with a chance of %v, %d of %d moments were right, in %d trials each", chance, exact, runs, trials/runs)
		}
	}
}

func TestBisectNeedsFailures(t *testing.T) {
	if at, err := bisect(time.Second, func(time.Duration) (bool, error) { return false, nil }); err == nil {
		t.Errorf("got %v, although nothing has failed", at)
	}
}
