package power

import (
	"context"
	"fmt"
	"net"
	"os/exec"
	"strconv"
	"strings"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"

	"github.com/distkit/dist"
)

func etcd() database {
	var c *clientv3.Client
	return database{
		open: func(ctx context.Context, n *dist.Node) (err error) {
			if c != nil {
				c.Close()
			}
			c, err = clientv3.New(clientv3.Config{Endpoints: []string{n.Addr("client")}, Logger: zap.NewNop(), DialTimeout: 10 * time.Second})
			return err
		},
		put: func(ctx context.Context, n *dist.Node, e entry) error {
			_, err := c.Txn(ctx).Then(
				clientv3.OpPut(lastKey(e.Client), strconv.Itoa(e.N)),
				clientv3.OpPut(slotKey(e), string(e.text())),
			).Commit()
			return err
		},
		last: func(ctx context.Context, n *dist.Node, client int) (int, error) {
			get := func(key string) (string, error) {
				r, err := c.Get(ctx, key)
				if err != nil || len(r.Kvs) == 0 {
					return "", err
				}
				return string(r.Kvs[0].Value), nil
			}
			return lastOf(client, get)
		},
	}
}

// lastOf implements database.last for databases that store text.
func lastOf(client int, get func(key string) (string, error)) (int, error) {
	text, err := get(lastKey(client))
	if err != nil || text == "" {
		return 0, err
	}
	n, err := strconv.Atoi(text)
	if err != nil {
		return 0, err
	}
	for i := max(1, n-slots+1); i <= n; i++ {
		e := entry{client, i}
		if got, err := get(slotKey(e)); err != nil || got != string(e.text()) {
			return n, fmt.Errorf("%+v has %.20q instead of %.20q (%v)", e, got, e.text(), err)
		}
	}
	return n, nil
}

// postgres has a connection for each client.
func postgres() database {
	var shells [clients]*shell
	return database{
		open: func(ctx context.Context, n *dist.Node) error {
			host, port, err := net.SplitHostPort(n.Addr("sql"))
			if err != nil {
				return err
			}
			for i := range shells {
				if shells[i], err = newShell(exec.Command("psql", "-qAtX", "-h", host, "-p", port, "-U", "postgres")); err != nil {
					return err
				}
			}
			_, err = shells[0].ask("SET client_min_messages = warning; CREATE TABLE IF NOT EXISTS kv (k text PRIMARY KEY, v text);")
			return err
		},
		put: func(ctx context.Context, n *dist.Node, e entry) error {
			const set = "INSERT INTO kv VALUES ('%s', '%s') ON CONFLICT (k) DO UPDATE SET v = excluded.v; "
			_, err := shells[e.Client].ask("BEGIN; " + fmt.Sprintf(set, lastKey(e.Client), strconv.Itoa(e.N)) + fmt.Sprintf(set, slotKey(e), e.text()) + "COMMIT;")
			return err
		},
		last: func(ctx context.Context, n *dist.Node, client int) (int, error) {
			return lastOf(client, func(key string) (string, error) {
				text, err := shells[client].ask("SELECT v FROM kv WHERE k = '" + key + "';")
				return strings.TrimSpace(text), err
			})
		},
	}
}
