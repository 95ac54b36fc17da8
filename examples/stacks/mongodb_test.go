package stacks

import (
	"context"
	"testing"
	"time"

	"go.mongodb.org/mongo-driver/v2/bson"
	"go.mongodb.org/mongo-driver/v2/mongo"
	"go.mongodb.org/mongo-driver/v2/mongo/options"

	"github.com/distkit/dist"
	"github.com/distkit/dist/examples/internal/expect"
	"github.com/distkit/dist/explore"
)

func dialMongoDB(t testing.TB, url string) *mongo.Database {
	client := must(mongo.Connect(options.Client().ApplyURI(url)))
	t.Cleanup(func() {
		ctx, cancel := context.WithTimeout(context.Background(), time.Second)
		defer cancel()
		client.Disconnect(ctx)
	})
	return client.Database("shop")
}

// serveReceipts stores an order and its receipt in a transaction. Its mistake is to use the outer context for one of them.
func serveReceipts(ctx context.Context, buggy bool) error {
	db := dialMongoDB(dist.T(ctx), dist.Self(ctx).Group("mongodb").URL())
	return serve(ctx, func(outer context.Context, id string) error {
		if n, err := db.Collection("orders").CountDocuments(outer, bson.M{"_id": id}); n > 0 || err != nil {
			return err
		}
		session := must(db.Client().StartSession())
		defer session.EndSession(outer)
		_, err := session.WithTransaction(outer, func(ctx context.Context) (any, error) {
			if _, err := db.Collection("orders").InsertOne(ctx, bson.M{"_id": id}); err != nil {
				return nil, err
			}
			if buggy {
				ctx = outer
			}
			return db.Collection("receipts").InsertOne(ctx, bson.M{"order": id})
		})
		return err
	})
}

//dist:nodes=1 program=mongodb
//dist:nodes=2 group=api ports=ready
func TestMongoDB(t *testing.T) {
	sweepBoth(t, func(t *testing.T, c *dist.Cluster, buggy bool) scenario {
		db := dialMongoDB(t, c.Group("mongodb").URL())
		dist.Serve(t.Context(), c.Group("api"), serveReceipts, buggy)
		return scenario{
			request: request,
			check: func(ctx context.Context, id string, _ []error) error {
				n, err := db.Collection("receipts").CountDocuments(ctx, bson.M{"order": id})
				return wantCount("receipts", int(n), 1, err)
			},
			labels:  []string{"aggregate orders", "insert orders", "insert receipts", "commitTransaction"},
			failure: `got 2 receipts`,
		}
	})
}

// A sweep aborts the transactions of the nodes that it kills, but not one that a live client keeps open all the while.
//
//dist:nodes=1 program=mongodb
//dist:nodes=2 group=api ports=ready
func TestMongoDBKeepsSlowTransaction(t *testing.T) {
	c := dist.Require(t)
	db := dialMongoDB(t, c.Group("mongodb").URL())
	dist.Serve(t.Context(), c.Group("api"), serveReceipts, false)
	session := must(db.Client().StartSession())
	defer session.EndSession(t.Context())
	must(0, session.StartTransaction())
	must(db.Collection("reports").InsertOne(mongo.NewSessionContext(t.Context(), session), bson.M{}))

	explore.Exchanges(t, c.Group("api"), request, func(ctx context.Context, id string, _ []error) error {
		return db.Collection("orders").FindOne(ctx, bson.M{"_id": id}).Err()
	}, explore.Only("kill"))
	if err := session.CommitTransaction(t.Context()); err != nil {
		t.Errorf("commit the slow transaction: %v", err)
	}
}

//dist:nodes=1 program=mongodb
func TestMongoDBIsDurable(t *testing.T) {
	expect.Durable(t, dist.Require(t), (*dist.Node).PowerOff, func(ctx context.Context, url string) error {
		_, err := dialMongoDB(t, url).Collection("orders").InsertOne(ctx, bson.M{})
		return err
	}, func(ctx context.Context, url string) (int, error) {
		n, err := dialMongoDB(t, url).Collection("orders").CountDocuments(ctx, bson.M{})
		return int(n), err
	})
}
