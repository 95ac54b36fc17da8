package stacks

import (
	"context"
	"net"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/distkit/dist"
	"github.com/distkit/dist/explore"
)

const sessionTimeout = time.Second

// An advertised listener makes kfake tell its clients to dial the node's Addr.
type advertised struct {
	net.Listener
	addr net.Addr
}

func (l advertised) Addr() net.Addr { return l.addr }

func serveKafka(ctx context.Context) error {
	self := dist.Self(ctx)
	_, err := kfake.NewCluster(kfake.NumBrokers(1), kfake.SeedTopics(2, "jobs"), kfake.GroupMinSessionTimeout(sessionTimeout),
		kfake.ListenFn(func(_, _ string) (net.Listener, error) {
			ln, err := self.Listen("client")
			return advertised{ln, must(net.ResolveTCPAddr("tcp", self.Addr("client")))}, err
		}))
	return err
}

// workKafka consumes jobs. Its mistake is to commit the offset first.
func workKafka(ctx context.Context, buggy bool) error {
	client := must(kgo.NewClient(kgo.SeedBrokers(dist.Self(ctx).Group("kafka").Addrs("client")...),
		kgo.ConsumerGroup("mailer"), kgo.ConsumeTopics("jobs"), kgo.DisableAutoCommit(),
		kgo.SessionTimeout(sessionTimeout), kgo.RebalanceTimeout(sessionTimeout), kgo.HeartbeatInterval(sessionTimeout/10), kgo.FetchMaxWait(sessionTimeout/2),
		kgo.MetadataMinAge(50*time.Millisecond), kgo.RetryBackoffFn(func(int) time.Duration { return 20 * time.Millisecond })))
	for ctx.Err() == nil {
		for job := range client.PollFetches(ctx).RecordsAll() {
			if buggy {
				client.CommitRecords(ctx, job)
			}
			for sendMail(ctx, job.Value) != nil && ctx.Err() == nil {
				backOff()
			}
			if !buggy {
				client.CommitRecords(ctx, job) // after an error, the job is repeated at worst
			}
		}
	}
	return nil
}

//dist:nodes=1 group=kafka ports=client
//dist:nodes=1 group=mail ports=http
//dist:nodes=2 group=api
func TestKafka(t *testing.T) {
	sweepBoth(t, func(t *testing.T, c *dist.Cluster, buggy bool) scenario {
		c.Group("kafka").Serve(t.Context(), serveKafka)
		client := must(kgo.NewClient(kgo.SeedBrokers(c.Group("kafka").Addrs("client")...), kgo.RecordPartitioner(kgo.RoundRobinPartitioner())))
		t.Cleanup(client.Close)
		s := mailJobs(t, c, func(ctx context.Context, id string) error {
			return client.ProduceSync(ctx, &kgo.Record{Topic: "jobs", Value: []byte(id)}).FirstErr()
		})
		dist.Serve(t.Context(), c.Group("api"), workKafka, buggy)
		s.labels, s.options = []string{"Fetch jobs", "POST /mails/<id>", "OffsetCommit jobs"}, []explore.Option{explore.Lease(sessionTimeout)}
		return s
	})
}
