package program

import (
	"context"
	"fmt"

	"github.com/distkit/dist/internal/protocol/mongo"
)

// askMongoDB fails unless the server accepts writes. It initiates a new replica set, which otherwise takes mongosh: the
// server's packages do not include that.
func (c *check) askMongoDB(ctx context.Context, addr string) error {
	conn, err := c.dial(ctx, addr)
	if err != nil {
		return err
	}
	defer conn.Close()
	hello, err := mongo.Run(conn, mongo.Document{{Name: "hello", Value: 1}})
	if err == nil && mongo.HasBool(hello, "isreplicaset", true) { // it has no members yet
		members := mongo.Array{mongo.Document{{Name: "_id", Value: 0}, {Name: "host", Value: addr}}}
		set := mongo.Document{{Name: "_id", Value: "rs"}, {Name: "members", Value: members}}
		_, err = mongo.Run(conn, mongo.Document{{Name: "replSetInitiate", Value: set}})
	}
	switch {
	case err != nil:
		return fmt.Errorf("%s: %w", addr, plain(err))
	case !mongo.HasBool(hello, "isWritablePrimary", true):
		return fmt.Errorf("%s: MongoDB is not the primary of a replica set named rs", addr)
	}
	return nil
}
