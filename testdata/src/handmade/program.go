package handmade

import (
	"context"
	"testing"

	"github.com/distkit/dist"
	"github.com/stretchr/testify/assert"
)

func init() {
	dist.Register(Check)
	dist.Register(checkOwn)
}

// Check may be called by the tests of other packages.
func Check(ctx context.Context, in int) (int, error) { // want Check:"registered"
	assert.Equal(&testing.T{}, 1, in)
	return in, nil
}

func checkOwn(ctx context.Context, in int) (int, error) { // want checkOwn:"registered"
	assert.Equal(&testing.T{}, 1, in) // want `a testing.T created on a node`
	return in, nil
}
