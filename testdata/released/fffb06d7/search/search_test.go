// Package search has simulated searches written for release fffb06d7, with the plans that it saved.
// Each finds a bug, unless FIXED is set. With OTHER, the same trial fails another check.
package search

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"testing"

	"github.com/distkit/dist"
	"github.com/distkit/dist/explore"
)

// A store is a server that lives in the test's process.
type store struct {
	log   *os.File
	value string
}

func openStore(dir string) (*store, error) {
	name := filepath.Join(dir, "log")
	log, err := os.OpenFile(name, os.O_WRONLY|os.O_CREATE|os.O_APPEND, 0o600)
	if err != nil {
		return nil, err
	}
	value, err := os.ReadFile(name)
	if err != nil {
		return nil, err
	}
	return &store{log, string(value)}, syncDir(dir)
}

func syncDir(name string) error {
	dir, err := os.Open(name)
	if err != nil {
		return err
	}
	defer dir.Close()
	return dir.Sync()
}

// put acknowledges a value that has not reached the disk.
func (s *store) put(value string) error {
	if _, err := s.log.WriteString(value); err != nil {
		return err
	}
	s.value = value
	if os.Getenv("FIXED") != "" {
		return s.log.Sync()
	}
	return nil
}

func keepsValue(t *explore.T) {
	c := dist.Require(t)
	stores := make([]*store, c.Size())
	for i, n := range c.Nodes() {
		n.Embed(t.Context(), func(context.Context) (err error) {
			stores[i], err = openStore(n.Dir())
			return err
		})
		if err := stores[i].put("v"); err != nil {
			t.Fatal(err)
		}
	}
	t.Faults(c, explore.Only("kill", "power-off"))
	for _, s := range stores {
		if s.value != "v" && os.Getenv("OTHER") != "" {
			t.Fatal("the index is corrupt")
		}
		if s.value != "v" {
			t.Fatal("the value is lost")
		}
	}
}

//dist:nodes=2 embedded
func TestEmbedded(t *testing.T) { explore.Run(t, keepsValue) }

//dist:nodes=2 embedded
func TestKnown(t *testing.T) { explore.Run(t, keepsValue) }

func addrPath(ctx context.Context) string { return filepath.Join(dist.Self(ctx).Dir(), "addr") }

// register saves the address that the node advertises, but only at its first start. So it survives a kill, and not a move.
func register(ctx context.Context) error {
	self := dist.Self(ctx)
	listener, err := self.Listen("peer")
	if err != nil {
		return err
	}
	context.AfterFunc(ctx, func() { listener.Close() })
	if _, err := os.Stat(addrPath(ctx)); !errors.Is(err, fs.ErrNotExist) && os.Getenv("FIXED") == "" {
		return err
	}
	return os.WriteFile(addrPath(ctx), []byte(self.Addrs("peer")[self.Index()]), 0o600)
}

func advertised(ctx context.Context, _ struct{}) (string, error) {
	addr, err := os.ReadFile(addrPath(ctx))
	return string(addr), err
}

//dist:nodes=2 ports=peer simulate
func TestMove(t *testing.T) {
	explore.Run(t, func(t *explore.T) {
		c := dist.Require(t)
		c.Serve(t.Context(), register)
		t.Faults(c, explore.Only("kill", "move"))
		for _, n := range c.Nodes() {
			addr, err := dist.Call(t.Context(), n, advertised, struct{}{})
			if err != nil {
				t.Fatal(err)
			}
			if addr != n.Addr("peer") {
				t.Fatal("a node advertises its old address")
			}
		}
	})
}
