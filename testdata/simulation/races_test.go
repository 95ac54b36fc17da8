package simulation

import (
	"context"
	"fmt"
	"os"
	"testing"

	"github.com/distkit/dist"
	"github.com/distkit/dist/explore"
	"github.com/distkit/dist/testdata/simulation/races"
)

// A raceRequest selects a program of package races, since a function cannot be sent to a node.
type raceRequest struct {
	Index int
	Fixed bool
}

func runRace(_ context.Context, request raceRequest) error {
	program := races.All[request.Index]
	if err := program.Run(request.Fixed); err != nil {
		return fmt.Errorf("%s: %w", program.Name, err)
	}
	return nil
}

// TestRaces searches for the bug of each program. If FIXED is set, there is nothing to find.
//
//dist:nodes=1 simulate
func TestRaces(t *testing.T) {
	for i, program := range races.All {
		t.Run(program.Name, func(t *testing.T) {
			request := raceRequest{Index: i, Fixed: os.Getenv("FIXED") != ""}
			explore.Run(t, func(t *explore.T) {
				c := dist.Require(t)
				dist.Do(t.Context(), c.Node(0), runRace, request)
			})
		})
	}
}

// TestRacesFixed runs all fixes in each trial, which is cheaper than a search for each.
//
//dist:nodes=1 simulate
func TestRacesFixed(t *testing.T) {
	explore.Run(t, func(t *explore.T) {
		c := dist.Require(t)
		for i := range races.All {
			dist.Do(t.Context(), c.Node(0), runRace, raceRequest{Index: i, Fixed: true})
		}
	})
}
