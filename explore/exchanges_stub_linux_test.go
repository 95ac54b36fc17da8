package explore_test

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log"
	"net/http"
	"strings"
	"sync"
	"syscall"
	"testing"

	"github.com/distkit/dist"
	"github.com/distkit/dist/explore"
	"github.com/distkit/dist/internal/sys/nettrace"
	"github.com/distkit/dist/internal/testenv"
	"github.com/distkit/dist/stub"
)

// A purchase is a request to a service that charges by HTTP.
type purchase struct {
	ID, Habit string
	HTTP2     bool
}

const receipt = "thank you for your order"

var (
	declined  sync.Map // ids
	h2cClient = sync.OnceValue(func() *http.Client {
		var protocols http.Protocols
		protocols.SetUnencryptedHTTP2(true)
		return &http.Client{Transport: &http.Transport{Protocols: &protocols}}
	})
)

func buy(ctx context.Context, p purchase) error {
	client, url := http.DefaultClient, dist.Self(ctx).Group("pay").URL()
	if p.HTTP2 {
		client = h2cClient()
	}
	if _, ok := declined.Load(p.ID); ok {
		return errors.New("declined")
	}
	resp, err := client.Post(url+"/charges/"+p.ID, "", strings.NewReader(strings.Repeat("x", 100_000)))
	if errors.Is(err, syscall.ECONNREFUSED) && p.Habit == "skips a server that is down" {
		return nil
	} else if err != nil {
		return err
	}
	defer resp.Body.Close()
	body, err := io.ReadAll(resp.Body)
	switch failed := resp.StatusCode != http.StatusOK; {
	case failed && p.Habit == "ignores the status":
	case failed && p.Habit == "never gives up":
		return buy(ctx, p)
	case failed && p.Habit == "exits":
		log.Fatal("giving up")
	case failed && strings.HasPrefix(p.Habit, "declines"):
		declined.Store(p.ID, true)
		if p.Habit == "declines, and refunds" {
			_, _ = postFor(ctx, url+"/refunds/"+p.ID, "")
		}
		fallthrough
	case failed:
		return errors.New(resp.Status)
	case string(body) != receipt && p.Habit == "ignores a short body":
		_, _ = postFor(ctx, url+"/refunds/"+p.ID, "")
	default:
		return err
	}
	return nil
}

//dist:nodes=1 group=pay ports=http
//dist:nodes=1 group=api
func TestExchangesWithStub(t *testing.T) {
	testenv.NeedExtended(t)
	t.Parallel()
	c := dist.Require(t)
	var calls sync.Map     // paths
	var requested sync.Map // ids
	stub.Serve(t, c.Group("pay"), http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		calls.Store(r.URL.Path, true)
		io.Copy(io.Discard, r.Body)
		io.WriteString(w, receipt)
	}))
	check := func(_ context.Context, id string, outcomes []error) error {
		if errors.Is(errors.Join(outcomes...), context.DeadlineExceeded) {
			return errors.New("a call hung")
		}
		if _, ok := calls.Load("/refunds/" + id); ok {
			return errors.New("refunded")
		}
		if _, ok := calls.Load("/charges/" + id); !ok {
			return errors.New("not charged")
		}
		return nil
	}
	for _, test := range []struct {
		purchase
		way, log string
		want     []string
	}{
		{purchase{Habit: "ignores the status"}, "error-reply", "1 exchange,", []string{"not charged"}},
		{purchase{Habit: "ignores the status", HTTP2: true}, "error-reply", "1 exchange,", []string{`POST /charges/<id>.*not charged`}},
		{purchase{Habit: "ignores a short body"}, "partial-reply", "", []string{"refunded"}},
		{purchase{Habit: "ignores a short body", HTTP2: true}, "partial-reply", "", []string{"refunded"}},
		{purchase{Habit: "skips a server that is down"}, "refused", "", []string{"not charged"}},
		{purchase{Habit: "exits"}, "error-reply", "giving up", nil},
		{purchase{Habit: "never gives up"}, "repeated-error", "no failure found", nil},
		{purchase{Habit: "declines"}, "repeated-error", "", []string{"not charged.*AllowErrors"}},
		{purchase{Habit: "declines"}, "error-reply", "", []string{"not charged.*AllowErrors"}},
		{purchase{Habit: "declines, and refunds"}, "error-reply", "", []string{"refunded"}},
		{purchase{Habit: "declines by hanging"}, "error-reply", "", []string{"a call hung.*hangs: error-reply"}},
		{purchase{Habit: "careful"}, "error-reply partial-reply lost-reply late", "", nil},
		{purchase{Habit: "careful", HTTP2: true}, "error-reply partial-reply lost-reply late", "", nil},
	} {
		t.Run(fmt.Sprint(test.Habit, test.HTTP2), func(t *testing.T) {
			if err := nettrace.Available(); err != nil && test.way == "refused" {
				t.Skip(err)
			}
			r := &result{TB: t}
			explore.Exchanges(r, c.Group("api"), func(ctx context.Context, n *dist.Node, id string) error {
				if _, again := requested.LoadOrStore(id, true); again && test.Habit == "declines by hanging" {
					<-ctx.Done()
					return ctx.Err()
				}
				return dist.Do(ctx, n, buy, purchase{id, test.Habit, test.HTTP2})
			}, check, explore.Only(strings.Fields(test.way)...))
			r.want(test.want...)
			r.wantLog(test.log)
		})
	}
}
