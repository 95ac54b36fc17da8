// Package clocks steps the clocks of Redis and PostgreSQL.
package clocks

import (
	"os/exec"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/redis/go-redis/v9"

	"github.com/distkit/dist"
)

//go:generate go tool distgen

//dist:nodes=2 program=redis
func TestKeyExpires(t *testing.T) {
	if _, err := exec.LookPath("redis-server"); err != nil {
		t.Skip("Redis is not installed: apt install redis-server")
	}
	c, ctx := dist.Require(t), t.Context()
	var clients []*redis.Client
	for _, n := range c.Nodes() {
		client := redis.NewClient(&redis.Options{Addr: n.Addr("redis")})
		defer client.Close()
		if err := client.Set(ctx, "session", "alice", time.Hour).Err(); err != nil {
			t.Fatal(err)
		}
		clients = append(clients, client)
	}

	c.Node(0).Clock().Step(61 * time.Minute)

	if got, err := clients[0].Get(ctx, "session").Result(); err != redis.Nil {
		t.Errorf("the key has not expired: %q, %v", got, err)
	}
	if got, err := clients[1].Get(ctx, "session").Result(); got != "alice" {
		t.Errorf("the other server has %q, %v", got, err)
	}
}

//dist:nodes=1 program=postgres timeout=1m
func TestNow(t *testing.T) {
	if _, err := exec.LookPath("initdb"); err != nil {
		t.Skip("PostgreSQL is not installed, or its commands are not in PATH: apt install postgresql")
	}
	n, ctx := dist.Require(t).Node(0), t.Context()
	connect := func() *pgx.Conn {
		t.Helper()
		conn, err := pgx.Connect(ctx, "postgres://postgres@"+n.Addr("sql")+"?sslmode=disable")
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { conn.Close(ctx) })
		return conn
	}
	wantSkew := func(conn *pgx.Conn, want time.Duration) {
		t.Helper()
		var now time.Time
		if err := conn.QueryRow(ctx, "select now()").Scan(&now); err != nil {
			t.Fatal(err)
		}
		if got := time.Until(now).Round(time.Hour); got != want {
			t.Errorf("now() is off by %v, want %v", got, want)
		}
	}
	old := connect()

	n.Clock().Step(-24 * time.Hour)
	wantSkew(old, -24*time.Hour)
	wantSkew(connect(), -24*time.Hour) // a process that was forked after the step

	n.Restart(ctx)
	wantSkew(connect(), -24*time.Hour)

	n.Clock().Heal()
	wantSkew(connect(), 0)
}
