package program

import (
	"context"
	"encoding/binary"
	"fmt"
	"io"

	"github.com/distkit/dist/internal/wire/mongo"
)

// askMongoDB fails unless the server accepts writes. It initiates a new replica set, which otherwise takes mongosh: the
// server's packages do not include that.
func (c *check) askMongoDB(ctx context.Context, addr string) error {
	conn, err := c.dial(ctx, addr)
	if err != nil {
		return err
	}
	defer conn.Close()
	hello, err := mongoCommand(conn, "hello", 1)
	if err == nil && mongo.HasBool(hello, "isreplicaset", true) { // it has no members yet
		members := mongo.Array{{Name: "0", Value: mongo.Document{{Name: "_id", Value: 0}, {Name: "host", Value: addr}}}}
		_, err = mongoCommand(conn, "replSetInitiate", mongo.Document{{Name: "_id", Value: "rs"}, {Name: "members", Value: members}})
	}
	switch {
	case err != nil:
		return fmt.Errorf("%s: %w", addr, plain(err))
	case !mongo.HasBool(hello, "isWritablePrimary", true):
		return fmt.Errorf("%s: MongoDB is not the primary of a replica set named rs", addr)
	}
	return nil
}

// mongoCommand runs an administrative command, and returns the reply.
func mongoCommand(conn io.ReadWriter, name string, value any) ([]byte, error) {
	if _, err := conn.Write(mongo.Message(0, mongo.Document{{Name: name, Value: value}, {Name: "$db", Value: "admin"}})); err != nil {
		return nil, err
	}
	var size [4]byte // includes itself
	if _, err := io.ReadFull(conn, size[:]); err != nil {
		return nil, err
	}
	return io.ReadAll(io.LimitReader(conn, min(int64(binary.LittleEndian.Uint32(size[:]))-4, maxAnswer)))
}
