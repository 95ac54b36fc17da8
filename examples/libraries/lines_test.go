package libraries

import (
	"bufio"
	"context"
	"fmt"
	"net"
	"strings"
)

// This file offers a store on any stream. A request is a line, KEY or KEY=VALUE, and its reply is a line with the value.

func answer(ctx context.Context, s store, request string) (reply []byte, err error) {
	key, value, isPut := strings.Cut(strings.TrimSpace(request), "=")
	if isPut {
		err = s.Put(ctx, key, value)
	} else {
		value, err = s.Get(ctx, key)
	}
	return []byte(value + "\n"), err
}

// A lineClient keeps its connection until a request fails.
type lineClient struct {
	dial func(context.Context) (net.Conn, error)
	conn net.Conn
}

func (c *lineClient) Get(ctx context.Context, key string) (string, error) { return c.do(ctx, key) }

func (c *lineClient) Put(ctx context.Context, key, value string) error {
	_, err := c.do(ctx, key+"="+value)
	return err
}

func (c *lineClient) do(ctx context.Context, request string) (reply string, err error) {
	if c.conn == nil {
		conn, err := c.dial(ctx)
		if err != nil {
			return "", err
		}
		c.conn = conn
	}
	deadline, _ := ctx.Deadline()
	c.conn.SetDeadline(deadline)
	if _, err = fmt.Fprintln(c.conn, request); err == nil {
		reply, err = bufio.NewReader(c.conn).ReadString('\n')
	}
	if err != nil {
		c.Close()
	}
	return strings.TrimSpace(reply), err
}

func (c *lineClient) Close() error {
	conn := c.conn
	if conn == nil {
		return nil
	}
	c.conn = nil
	return conn.Close()
}
