package execute

import (
	"testing"
	"time"

	"github.com/distkit/dist/internal/fault"
	"github.com/distkit/dist/internal/fault/point"
)

// A fakeProxy has the methods of a proxy that the executor calls.
type fakeProxy struct {
	fault.Proxy
	meter    *fault.Meter
	identify func()
	watch    func(fault.Watch) (func(), error)
}

func (p fakeProxy) Meter() *fault.Meter                 { return p.meter }
func (p fakeProxy) Identify()                           { p.identify() }
func (p fakeProxy) Watch(w fault.Watch) (func(), error) { return p.watch(w) }
func (p fakeProxy) ExpireKeepAlives()                   {}

// proxy has a1 send each of the world's requests to a3, one a second.
func (w *world) proxy() (fault.Proxy, error) {
	return fakeProxy{meter: new(fault.Meter), identify: nothing, watch: func(watch fault.Watch) (func(), error) {
		for i, path := range w.requests {
			time.AfterFunc(time.Duration(i+1)*time.Second-time.Millisecond, func() {
				if hold := watch.Open(fault.Target{From: 0, To: 2}, nil)(fault.Requests, []byte("GET "+path+" HTTP/1.1\r\n\r\n")); hold != nil {
					hold(func(bool) { w.note(path) })
				}
			})
		}
		return nothing, nil
	}}, nil
}

const lateThenKill = `{"kind":"late-message","nodes":["all"],"args":{"message":"GET /b from node to node","delay":3001000000}},
	{"then":true,"after":"1ms","kind":"kill","nodes":["the receiver"],"for":"1s"}`

func TestCrashAtAMessage(t *testing.T) {
	inWorld(t, func(w *world) {
		w.requests = []string{"/a", "/b"}
		w.replay(lateThenKill)
		w.want("the receiver", w.node("a3").ops, "[kill@2s restart@3s]")
		w.want("held", w.events, "[/b@5s]")
		w.want("the steps took", time.Since(w.began), "5.02s")
	})
}

func TestMessageThatNeverComes(t *testing.T) {
	inWorld(t, func(w *world) {
		w.requests = []string{"/a"}
		r := w.replay(lateThenKill)
		w.want("the steps", r.Results[0].Missed+"; "+r.Results[1].Missed, `never fired; the nearest message was "GET /a from node to node"; skipped: no target`)
		w.wantOps("", "", "")
	})
}

func TestStepsAimAtTheLeastTriedMessage(t *testing.T) {
	inWorld(t, func(w *world) {
		const often, rare = "GET /often from node to node", "GET /rare from node to node"
		w.virtual = true
		w.requests = []string{"/often", "/often", "/often", "/rare"}
		steps := w.prepare(`{"kind":"lost-message","nodes":["all"],"aim":"working","args":{"message":"*"}}`)
		tried := point.Hits{fault.LostMessage: {often: 2, rare: 1}}
		w.x.Points = point.Table{point.Anywhere: tried, point.Working: tried}
		space, _ := w.x.Survey([]string{fault.LostMessage})
		w.x.Explore(space, steps, nil)
		r := w.x.Report()
		w.want("the plan's message", r.Steps[0].Args.Message, rare)
		w.want("not hit", r.Points.Unhit(fault.LostMessage), "["+often+"]")
	})
}

func TestStepsOfARecoveryLetOrdinaryWorkPass(t *testing.T) {
	const work, recovery = "GET /work from node to node", "GET /recovery from node to node"
	for aim, want := range map[point.Situation]string{point.Working: work, point.Recovering: recovery} {
		inWorld(t, func(w *world) {
			w.requests = []string{"/work", "/work", "/recovery"}
			steps := w.prepare(`{"after":"1500ms","kind":"lost-message","nodes":["all"],"aim":"` + string(aim) + `","args":{"message":"*"}}`)
			w.x.Points = point.Table{point.Anywhere: {fault.LostMessage: {work: 1, recovery: 1}}}
			space, _ := w.x.Survey([]string{fault.LostMessage})
			w.x.Explore(space, steps, nil)
			w.want("the plan's message", w.x.Report().Steps[0].Args.Message, want)
		})
	}
}

func TestWait(t *testing.T) {
	inWorld(t, func(w *world) {
		r := w.replay(`{"kind":"wait","for":"1m"},{"healed":true,"kind":"pause","nodes":["a1"]}`)
		w.wantOps("pause@1m0s resume@1m0s")
		w.want("the longest outage", r.Outage, "0s")
	})
}
