package handmade

import (
	"context"
	"errors"
	"testing"
	"time"

	"handmade/mock"

	"github.com/distkit/dist"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestOnNodes(t *testing.T) {
	n := dist.Require(t).Node(0)
	dist.Call(t.Context(), n, literal, 1)
	dist.Call(t.Context(), n, variables, 1)
	dist.Call(t.Context(), n, objects, 1)
	dist.Call(t.Context(), n, helpers, 1)
	dist.Call(t.Context(), n, contexts, 1)
	dist.Call(t.Context(), n, learns, 1)
	dist.Call(t.Context(), n, setsUp, 1)
	dist.Call(t.Context(), n, alsoHere, 1)
	alsoHere(t.Context(), 1)
	assert.Equal(&testing.T{}, 1, 2) // no node
}

func literal(ctx context.Context, in int) (int, error) {
	assert.Equal(&testing.T{}, 1, in)         // want `a testing.T created on a node belongs to no test, so its failures are lost: use dist.T\(ctx\)`
	require.Equal(new(testing.T), 1, in)      // want `a testing.T created on a node belongs to no test`
	defer assert.Equal((&testing.B{}), 1, in) // want `a testing.B created on a node`
	go func() {
		assert.Equal(new(testing.F), 1, in) // want `a testing.F created on a node`
	}()
	dist.Eventually(&testing.T{}, time.Second, func(t testing.TB) { // want `a testing.T created on a node`
		assert.Equal(t, 1, in)
	})
	assert.Equal(dist.T(ctx), 1, in)
	return in, nil
}

func variables(ctx context.Context, in int) (int, error) {
	var a testing.T // want `a testing.T created on a node`
	assert.Equal(&a, 1, in)
	a.Log("checked")

	b := &testing.T{} // want `a testing.T created on a node`
	b.Helper()
	if in != 1 {
		b.Errorf("%d", in)
	}

	c := testing.T{} // want `a testing.T created on a node`
	require.Equal(&c, 1, in)

	var d testing.TB = new(testing.T) // want `a testing.T created on a node`
	d.Fatal(in)

	var e *testing.T = new(testing.T) // want `a testing.T created on a node`
	e.Fatal(in)
	return in, nil
}

func objects(ctx context.Context, in int) (int, error) {
	assert.New(&testing.T{}).Equal(1, in) // want `a testing.T created on a node`
	is := assert.New(new(testing.T))      // want `a testing.T created on a node`
	is.Equal(1, in)
	is.Equal(2, in)

	asked := assert.New(new(testing.T))
	if !asked.Equal(1, in) {
		return 0, errors.New("not equal")
	}
	return in, nil
}

// Helpers of the package.

func helpers(ctx context.Context, in int) (int, error) {
	check(&testing.T{}, in)         // want `a testing.T created on a node`
	checkTyped(&testing.T{}, in)    // want `a testing.T created on a node`
	checkAny(new(testing.T), 1, in) // want `a testing.T created on a node`
	again(&testing.T{}, in)         // want `a testing.T created on a node`
	passOn(&testing.T{}, in)        // want `a testing.T created on a node`
	tell(&testing.T{}, in)
	report(&testing.T{}, in)
	quiet(&testing.T{}, in)
	onNode(ctx, in)
	afterwards(context.Background(), in)
	without(in)
	return in, nil
}

func check(t testing.TB, in int) {
	t.Helper()
	assert.Equal(t, 1, in)
}

func checkTyped(t *testing.T, in int) { check(t, in) }

func checkAny[V any](t testing.TB, want, got V) { assert.Equal(t, want, got) }

func again(t testing.TB, in int) {
	if in > 0 {
		again(t, in-1)
	}
	t.Error(in)
}

func report(t testing.TB, in int) {
	check(t, in)
	if t.Failed() {
		panic("not as it should be")
	}
}

func quiet(t testing.TB, in int) { t.Log(in) }

type teller interface {
	Log(args ...any)
	Errorf(format string, args ...any)
}

func tell(t teller, in int) { t.Log(in) }

func passOn(t teller, in int) { assert.Equal(t, 1, in) }

func onNode(ctx context.Context, in int) {
	assert.Equal(&testing.T{}, 1, in) // want `a testing.T created on a node`
}

func afterwards(ctx context.Context, in int) {
	assert.Equal(&testing.T{}, 1, in) // want `a testing.T created on a node`
}

func without(in int) {
	assert.Equal(&testing.T{}, 1, in) // want `a testing.T created on a node`
}

func contexts(_ context.Context, in int) (int, error) {
	assert.Equal(&testing.T{}, 1, in) // want `a testing.T created on a node`
	handle(func(ctx context.Context) {
		assert.Equal(&testing.T{}, 1, in) // want `a testing.T created on a node`
	})
	return in, nil
}

func handle(f func(ctx context.Context)) {}

// Somebody may learn of what fails.

func learns(ctx context.Context, in int) (int, error) {
	if !assert.Equal(&testing.T{}, 1, in) {
		return 0, errors.New("not equal")
	}
	ok := assert.Equal(new(testing.T), 1, in)
	if !ok {
		return 0, errors.New("not equal")
	}
	t := new(testing.T)
	check(t, in)
	if t.Failed() {
		return 0, errors.New("not as it should be")
	}
	var u testing.T
	check(&u, in)
	kept = &u
	s := suite{t: &testing.T{}}
	s.run()
	var nobody *testing.T
	quiet(nobody, in)
	return in, nil
}

var kept testing.TB

type suite struct{ t testing.TB }

func (s *suite) run() { check(s.t, 1) }

// Nothing fails.

func setsUp(ctx context.Context, in int) (int, error) {
	t := new(testing.T)
	t.Setenv("MODE", "fast")
	dir := t.TempDir()
	mock.Activate(&testing.T{})
	return len(dir), nil
}

func alsoHere(ctx context.Context, in int) (int, error) {
	assert.Equal(&testing.T{}, 1, in)
	return in, nil
}
