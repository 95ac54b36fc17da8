package nsq

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"os"
	"strings"
	"time"

	"github.com/nsqio/go-nsq"

	"github.com/distkit/dist"
	"github.com/distkit/dist/workload"
)

const topic, channel = "orders", "workers"

// A client publishes over HTTP, and consumes over nsqd's own protocol. It does not use nsq.Consumer, which
// reconnects and finishes messages by itself.
type client struct {
	url  string
	conn net.Conn
	in   *bufio.Reader
}

func dial(n *dist.Node) (workload.QueueClient, error) {
	conn, err := net.Dial("tcp", n.Addr("client"))
	if err != nil {
		return nil, err
	}
	c := client{"http://" + n.Addr("http") + "/pub?topic=" + topic, conn, bufio.NewReader(conn)}
	identify, _ := nsq.Identify(map[string]any{"output_buffer_size": -1}) // or a message waits for 250 ms
	if _, err = conn.Write(nsq.MagicV2); err == nil {
		err = c.send(context.Background(), identify, nsq.Subscribe(topic, channel), nsq.Ready(1))
	}
	if err != nil {
		conn.Close()
	}
	return c, err
}

func (c client) Close() error { return c.conn.Close() }

func (c client) send(ctx context.Context, commands ...*nsq.Command) error {
	deadline, _ := ctx.Deadline()
	c.conn.SetWriteDeadline(deadline)
	out := bufio.NewWriter(c.conn)
	for _, command := range commands {
		command.WriteTo(out) // Flush has the error
	}
	return out.Flush()
}

func (c client) Enqueue(ctx context.Context, message string) error {
	req, err := http.NewRequestWithContext(ctx, "POST", c.url, strings.NewReader(message))
	if err != nil {
		return err
	}
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		return err
	}
	defer resp.Body.Close()
	if resp.StatusCode != http.StatusOK {
		return errors.New(resp.Status)
	}
	return nil
}

func (c client) Receive(ctx context.Context) (string, func(context.Context) error, error) {
	for {
		c.conn.SetReadDeadline(time.Now().Add(50 * time.Millisecond))
		if _, err := c.in.Peek(1); errors.Is(err, os.ErrDeadlineExceeded) {
			return "", nil, nil // nsqd does not report an empty queue
		}
		deadline, _ := ctx.Deadline()
		c.conn.SetReadDeadline(deadline)
		frame, data, err := nsq.ReadUnpackedResponse(c.in)
		switch {
		case err != nil:
			return "", nil, err
		case frame == nsq.FrameTypeError:
			return "", nil, fmt.Errorf("nsqd: %s", data)
		case frame == nsq.FrameTypeMessage:
			m, err := nsq.DecodeMessage(data)
			if err != nil {
				return "", nil, err
			}
			return string(m.Body), func(ctx context.Context) error { return c.send(ctx, nsq.Finish(m.ID)) }, nil
		}
		if err := c.send(ctx, nsq.Nop()); err != nil { // the response may have been a heartbeat
			return "", nil, err
		}
	}
}

func (client) Dequeue(context.Context) (string, error) { return "", errors.ErrUnsupported } // Receive replaces it
