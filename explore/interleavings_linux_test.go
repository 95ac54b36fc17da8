package explore_test

import (
	"context"
	"errors"
	"regexp"
	"testing"

	"github.com/distkit/dist"
	"github.com/distkit/dist/explore"
	"github.com/distkit/dist/internal/testenv"
)

// A claim asks a node to take an id, unless somebody has.
type claim struct{ ID, Scheme, Write string }

func takeOnce(ctx context.Context, c claim) error {
	o := order{id: c.ID, url: c.Scheme + "://" + dist.Self(ctx).Group("db").Addrs(c.Scheme)[0]}
	if o.do("get", "") > 0 {
		return errors.New("taken")
	}
	o.do(c.Write, "")
	return o.err
}

func (c claim) send(ctx context.Context, n *dist.Node, id string) error {
	c.ID = id
	return dist.Do(ctx, n, takeOnce, c)
}

func (c claim) interleave(t *testing.T, cluster *dist.Cluster) *result {
	s := newShop(t, cluster, "")
	explore.Interleavings(s.result, s.group, c.send, c.send, s.check)
	return s.result
}

//dist:nodes=1 group=db ports=http,https
//dist:nodes=2 group=api ports=http
func TestInterleavings(t *testing.T) {
	testenv.NeedExtended(t)
	c := dist.Require(t)
	for scheme, want := range map[string]string{
		"http":  `counts 2\n.*\n +1  POST /get/<id>\n +2 {10,}POST /get/<id>\n +3 {10,}POST /add/<id>\n +4  POST /add/<id>\n`,
		"https": `counts 2\n.*bytes of TLS`,
	} {
		t.Run(scheme, func(t *testing.T) {
			t.Run("correct", func(t *testing.T) { claim{Scheme: scheme, Write: "set"}.interleave(t, c).want() })
			var replay string
			racy := claim{Scheme: scheme, Write: "add"}
			t.Run("racy", func(t *testing.T) {
				r := racy.interleave(t, c)
				r.want(want)
				replay = regexp.MustCompile(`order:\S+`).FindString(r.String())
			})
			t.Setenv("DIST_EXCHANGE", replay)
			t.Run("replay", func(t *testing.T) { racy.interleave(t, c).want(want) })
		})
	}
}

//dist:nodes=1 reuse
func TestInterleavingsRefusesBadArguments(t *testing.T) {
	c, send := dist.Require(t), claim{}.send
	r := &result{TB: t}
	explore.Interleavings(r, c, send, nil, anything)
	explore.Interleavings(r, c, send, send, nil)
	explore.Interleavings(r, c, send, send, anything, explore.Only("kill"))
	r.want(`^explore.Interleavings: the second request is nil`, `check is nil`, `the option Only is for`)
}
