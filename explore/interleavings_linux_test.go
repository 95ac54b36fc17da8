package explore_test

import (
	"context"
	"errors"
	"io"
	"net"
	"os"
	"path/filepath"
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
	t.Setenv("DIST_ACCEPT_GAPS", "order:overlap") // it depends on the machine's load
	c := dist.Require(t)
	for scheme, want := range map[string]string{
		"http":  `counts 2\n.*\n +1  POST /get/<id>\n +2 {10,}POST /get/<id>\n +3 {10,}POST /add/<id>\n +4  POST /add/<id>\n`,
		"https": `counts 2\n.*bytes of TLS`,
	} {
		t.Run(scheme, func(t *testing.T) {
			t.Run("correct", func(t *testing.T) {
				r := claim{Scheme: scheme, Write: "set"}.interleave(t, c)
				r.want()
				r.wantLog("no failure found")
			})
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
	explore.Interleavings(r, c, send, send, anything)
	r.want(`^explore.Interleavings: the second request is nil`, `check is nil`, `the option Only is for`, `server is not a node.*explore.InProcess`)
}

// What connectOtherwise has opened on this node.
var otherTransports []io.Closer

// connectOtherwise opens a file in a directory, and connects to the socket there and to the database's UDP port.
func connectOtherwise(ctx context.Context, dir string) error {
	file, err := os.OpenFile(filepath.Join(dir, "shop.db"), os.O_RDWR|os.O_CREATE, 0o600)
	socket, unixErr := net.Dial("unix", filepath.Join(dir, "s"))
	datagrams, udpErr := net.Dial("udp", dist.Self(ctx).Group("db").Addrs("http")[0])
	otherTransports = append(otherTransports, file, socket, datagrams)
	return errors.Join(err, unixErr, udpErr)
}

//dist:nodes=1 group=db ports=http,https
//dist:nodes=2 group=api ports=http
//dist:nodes=1 group=worker
func TestInterleavingsReportWhatTheyCannotOrder(t *testing.T) {
	testenv.NeedExtended(t)
	t.Setenv("DIST_ACCEPT_GAPS", "order:overlap")
	c := dist.Require(t)
	set, add := claim{Scheme: "http", Write: "set"}, claim{Scheme: "http", Write: "add"}
	t.Run("a worker", func(t *testing.T) {
		s := newShop(t, c, "")
		viaWorker := func(ctx context.Context, n *dist.Node, id string) error {
			return errors.Join(set.send(ctx, n, "job-"+id), add.send(ctx, c.Group("worker").Node(0).Try(), id))
		}
		explore.Interleavings(s.result, s.group, viaWorker, add.send, s.check)
		s.want(`(?s)counts 2.*POST /add/<id> \(by worker-1\)`)
		s.wantLog("while it is not serving a call")
	})
	t.Run("other transports", func(t *testing.T) {
		dir := must(os.MkdirTemp("/tmp", "dist-test-")) // that of t may be too long for a socket
		defer os.RemoveAll(dir)
		l := must(net.Listen("unix", filepath.Join(dir, "s")))
		defer l.Close()
		dist.Do(t.Context(), c.Group("api"), connectOtherwise, dir)
		defer must(l.Accept()).Close()
		r := set.interleave(t, c)
		r.want()
		for _, text := range []string{"Unix socket " + dir, "share the file " + dir, "datagrams to " + c.Group("db").Addrs("http")[0], "no failure found"} {
			r.wantLog(text)
		}
	})
}
