package groups

import (
	"context"
	"testing"

	"github.com/distkit/dist"
)

const misspelt = "workr"

//dist:nodes=3 program=nats group=broker
//dist:nodes=4 group=worker
func TestQueue(t *testing.T) {
	c := dist.Require(t)
	c.Group("broker").Size()
	c.Group("brokre")   // want `TestQueue has no group "brokre"; did you mean broker\?`
	c.Group(misspelt)   // want `TestQueue has no group "workr"; did you mean worker\?`
	c.Group("database") // want `TestQueue has no group "database"; there are broker, worker`
	c.Group(t.Name())
	t.Run("half", func(t *testing.T) {
		c.Group("primary") // want `TestQueue has no group "primary"; there are broker, worker`
	})
	ofBoth(c)
	shared(c)
	harness{c}.workers()
	dist.CallAll(t.Context(), c, onNode, 1)
	dist.CallAll(t.Context(), c, registered, 1)
}

//dist:nodes=1 program=pg group=primary
//dist:nodes=2 program=pg2
func TestDatabase(t *testing.T) {
	c := dist.Require(t)
	c.Group("pg2")
	c.Group("broker") // want `TestDatabase has no group "broker"; there are primary, pg2`
	ofBoth(c)
	shared(c)
}

//dist:nodes=3
func TestPlain(t *testing.T) {
	dist.Require(t).Group("broker") // want `TestPlain has no group "broker"; add group=broker to the directive`
}

func TestOptions(t *testing.T) {
	c := dist.Require(t, dist.Group("left", dist.Nodes(1)), dist.Group("right", dist.Nodes(2)))
	c.Group("left")
	c.Group("rihgt") // want `TestOptions has no group "rihgt"; did you mean right\?`
}

// One of the tests has each of these.
func shared(c *dist.Cluster) {
	if c.Size() > 3 {
		c.Group("worker")
	} else {
		c.Group("primary")
	}
}

func ofBoth(c *dist.Cluster) {
	c.Group("wrker") // want `none of the tests that reach this call has a group "wrker"; did you mean worker\?`
}

type harness struct{ c *dist.Cluster }

func (h harness) workers() *dist.Cluster {
	return h.c.Group("workre") // want `TestQueue has no group "workre"; did you mean worker\?`
}

func onNode(ctx context.Context, in int) (int, error) {
	dist.Self(ctx).Group("broker")
	dist.Self(ctx).Group("brokers") // want `TestQueue has no group "brokers"; did you mean broker\?`
	return 0, nil
}

// What follows may be for tests that have other groups.

func registered(ctx context.Context, in int) (int, error) { // want registered:"registered"
	dist.Self(ctx).Group("brokre")
	return 0, nil
}

func init() { dist.Register(registered) }

//dist:reuse
func TestUnknown(t *testing.T) {
	c := dist.Require(t, options()...) // want `the size of this cluster is not constant`
	c.Group("brokre")
	ofUnknown(c)
}

func options() []dist.Option { return nil }

func ofUnknown(c *dist.Cluster) { c.Group("brokre") }

//dist:nodes=2 group=worker
func TestOthers(t *testing.T) {
	c := dist.Require(t)
	ofUnknown(c)
	Exported(c)
	harness{c}.brokers()
	inTable(c)
	inOtherBuild(c)
	ofNoCluster(c)
}

func Exported(c *dist.Cluster) { c.Group("brokre") }

func (h harness) brokers() *dist.Cluster { return h.c.Group("brokre") }

type system interface{ brokers() *dist.Cluster }

func use(s system) { s.brokers() }

func inTable(c *dist.Cluster) { c.Group("brokre") }

var table = []func(*dist.Cluster){inTable}

func inOtherBuild(c *dist.Cluster) { c.Group("brokre") }

func ofNoCluster(c *dist.Cluster) { c.Group("brokre") }

func TestWithout(t *testing.T) { ofNoCluster(last) }

var last *dist.Cluster
