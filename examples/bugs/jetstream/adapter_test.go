package jetstream

import (
	"context"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"sync"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"github.com/distkit/dist"
	"github.com/distkit/dist/history"
)

// The names of the stream, which is also its subject, and of the consumer that all clients of the queue share.
const stream, workers = "orders", "workers"

// A client is a connection to one server.
type client struct {
	js   jetstream.JetStream
	node *dist.Node
}

func dial(n *dist.Node, options ...nats.Option) (client, error) {
	conn, err := nats.Connect(n.Addr("client"), append(options, nats.NoReconnect())...)
	if err != nil {
		return client{}, err
	}
	js, err := jetstream.New(conn)
	return client{js, n}, err
}

func (c client) Close() error { c.js.Conn().Close(); return nil }

func (c client) publish(ctx context.Context, message string) error {
	_, err := c.js.Publish(ctx, stream, []byte(message), jetstream.WithRetryAttempts(0))
	return refused(err)
}

// refused marks the error of a request that the server could not forward, because there is no leader.
func refused(err error) error {
	if errors.Is(err, nats.ErrNoResponders) || errors.Is(err, jetstream.ErrNoStreamResponse) {
		return fmt.Errorf("%w: %w", history.ErrNotDone, err)
	}
	return err
}

// set is the adapter of a stream that keeps all messages.
type set struct {
	client
	direct bool // read by direct gets instead of consumers
}

func (s set) Add(ctx context.Context, element string) error { return s.publish(ctx, element) }

func (s set) Elements(ctx context.Context) ([]string, error) {
	if s.direct {
		return s.getAll(ctx)
	}
	return s.read(ctx, "")
}

// getAll asks for all sequence numbers at once, up to the last that this server has. Any replica may answer each.
func (s set) getAll(ctx context.Context) (messages []string, err error) {
	r, err := replicaOn(ctx, s.node)
	if err != nil {
		return nil, err
	}
	sub, err := s.js.Conn().SubscribeSync(nats.NewInbox())
	if err != nil {
		return nil, err
	}
	defer sub.Unsubscribe()
	for seq := range r.State.LastSeq {
		if err := s.js.Conn().PublishRequest("$JS.API.DIRECT.GET."+stream, sub.Subject, fmt.Appendf(nil, `{"seq":%d}`, seq+1)); err != nil {
			return nil, err
		}
	}
	for range r.State.LastSeq {
		m, err := sub.NextMsgWithContext(ctx)
		if err != nil {
			return nil, err
		}
		if ok, err := found(m); err != nil {
			return nil, err
		} else if ok {
			messages = append(messages, string(m.Data))
		}
	}
	return messages, nil
}

// State hashes this server's replica. A client cannot choose which replica it reads, so State retries until it gets this one.
func (s set) State(ctx context.Context) (uint64, string, error) {
	for {
		r, err := replicaOn(ctx, s.node)
		if err != nil {
			return 0, "", err
		}
		if r.State.Msgs != r.State.LastSeq { // a consumer may wait forever for messages that are gone
			return r.State.LastSeq, fmt.Sprintf("only %d messages", r.State.Msgs), nil
		}
		if messages, err := s.read(ctx, s.node.Name()); !errors.Is(err, errElsewhere) {
			return r.State.LastSeq, fmt.Sprintf("%d messages, %.4x", len(messages), sha256.Sum256(fmt.Append(nil, messages))), err
		}
	}
}

var errElsewhere = errors.New("the consumer is on another server")

// read returns all messages of one replica, through a new consumer. The consumer must be on server, unless server is "".
func (s set) read(ctx context.Context, server string) (messages []string, err error) {
	sub, err := s.js.Conn().SubscribeSync(nats.NewInbox())
	if err != nil {
		return nil, err
	}
	defer sub.Unsubscribe()
	reader, err := s.js.CreatePushConsumer(ctx, stream, jetstream.ConsumerConfig{DeliverSubject: sub.Subject, AckPolicy: jetstream.AckNonePolicy, Replicas: 1, MemoryStorage: true})
	if err != nil {
		return nil, err
	}
	info := reader.CachedInfo()
	if server != "" && (info.Cluster == nil || info.Cluster.Leader != server) {
		return nil, errElsewhere
	}
	for pending := info.NumPending + info.Delivered.Consumer; pending > 0; {
		m, err := sub.NextMsgWithContext(ctx)
		if err != nil {
			return nil, err
		}
		meta, err := m.Metadata()
		if err != nil {
			return nil, err
		}
		if meta.Sequence.Consumer != uint64(len(messages)+1) {
			return nil, errors.New("a delivery was dropped or repeated") // as it may be, without acknowledgements
		}
		messages, pending = append(messages, string(m.Data)), meta.NumPending
	}
	return messages, nil
}

// queue is the adapter of a stream that deletes messages once they are acknowledged.
type queue struct{ client }

func (q queue) Enqueue(ctx context.Context, message string) error { return q.publish(ctx, message) }

func (q queue) Receive(ctx context.Context) (string, func(context.Context) error, error) {
	m, err := q.js.Conn().RequestWithContext(ctx, "$JS.API.CONSUMER.MSG.NEXT."+stream+"."+workers, []byte(`{"batch":1,"no_wait":true}`))
	if err != nil {
		return "", nil, err
	}
	if ok, err := found(m); !ok {
		return "", nil, err
	}
	return string(m.Data), func(ctx context.Context) error { return m.AckSync(nats.Context(ctx)) }, nil
}

func (queue) Dequeue(context.Context) (string, error) { return "", errors.ErrUnsupported } // Receive replaces it

// found reports whether the answer to a request for a message contains a message.
func found(m *nats.Msg) (bool, error) {
	status := m.Header.Get("Status")
	if status != "" && status != "404" {
		return false, fmt.Errorf("status %s: %s", status, m.Header.Get("Description"))
	}
	return status == "", nil
}

// replicaOn returns what a server knows of the stream, without asking the others.
func replicaOn(ctx context.Context, n *dist.Node) (info jetstream.StreamInfo, err error) {
	req, err := http.NewRequestWithContext(ctx, "GET", "http://"+n.Addr("monitor")+"/jsz?streams=true", nil)
	if err != nil {
		return info, err
	}
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		return info, err
	}
	defer resp.Body.Close()
	var jsz struct {
		Accounts []struct {
			Streams []jetstream.StreamInfo `json:"stream_detail"`
		} `json:"account_details"`
	}
	if err := json.NewDecoder(resp.Body).Decode(&jsz); err != nil {
		return info, err
	}
	for _, account := range jsz.Accounts {
		if len(account.Streams) > 0 {
			return account.Streams[0], nil
		}
	}
	return info, errors.New("the server has no replica of the stream")
}

// leader returns a function that finds the stream's leader: the server that a majority names as the leader.
func leader(c *dist.Cluster) func(context.Context) (*dist.Node, error) {
	return func(ctx context.Context) (*dist.Node, error) {
		ctx, cancel := context.WithTimeout(ctx, 200*time.Millisecond)
		var asking sync.WaitGroup
		defer asking.Wait()
		defer cancel()
		answers := make(chan string, c.Size())
		for _, n := range c.Nodes() {
			asking.Go(func() {
				if r, err := replicaOn(ctx, n); err == nil && r.Cluster != nil {
					answers <- r.Cluster.Leader
				} else {
					answers <- ""
				}
			})
		}
		votes := make(map[string]int)
		for range c.Size() {
			votes[<-answers]++
			for _, n := range c.Nodes() {
				if 2*votes[n.Name()] > c.Size() {
					return n, nil
				}
			}
		}
		return nil, nil
	}
}
