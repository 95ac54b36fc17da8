package process

import (
	"os"
	"testing"
	"time"

	"github.com/distkit/dist/internal/cluster/engine"
	"github.com/distkit/dist/internal/testenv"
)

// TestForkingDaemons has orphans without an environment print while they fork: one
// replaces itself with a child in a new session again and again. Both loops are
// bounded, in case they escape.
func TestForkingDaemons(t *testing.T) {
	testenv.NeedExtended(t)
	const script = `
		env -i HOP='echo hop; [ $0 -lt 9999 ] && exec setsid -f sh -c "$HOP" $(($0+1))' setsid -f sh -c 'exec sh -c "$HOP" 0'
		env -i setsid -f sh -c 'for i in $(seq 9999); do /bin/echo fork; done'
		exec sleep 1000`
	state(t)
	e := open(t)
	users := []*engine.User{nil}
	if os.Geteuid() == 0 {
		users = append(users, &engine.User{UID: 65534, GID: 65534})
	}
	for _, user := range users {
		for _, end := range []string{"kill", "exit"} {
			n, err := e.Run(t.Context(), engine.Command{Path: "/bin/sh", Args: []string{"-c", script}, Dir: "/", User: user})
			if err != nil {
				t.Fatal(err)
			}
			defer n.Kill()
			prints := func(bytes int64, within time.Duration) bool {
				want := engine.LogSize(n.LogFile()) + bytes
				for begin := time.Now(); engine.LogSize(n.LogFile()) < want; time.Sleep(time.Millisecond) {
					if time.Since(begin) > within {
						return false
					}
				}
				return true
			}
			if !prints(40, time.Minute) {
				t.Fatalf("user %v: the daemons do not run: %q", user, engine.LogTail(n))
			}
			if err := n.Pause(); err != nil || prints(1, 20*time.Millisecond) {
				t.Errorf("user %v: a daemon runs after Pause (%v)", user, err)
			}
			if err := n.Resume(); err != nil || !prints(40, time.Minute) {
				t.Errorf("user %v: no daemon runs after Resume (%v)", user, err)
			}
			if end == "kill" {
				err = n.Kill()
			} else {
				err = n.Interrupt("SIGTERM")
			}
			<-n.Done()
			if left := findProcesses(ofNodes(n.(*node).id)); err != nil || left != nil || prints(1, 20*time.Millisecond) {
				t.Errorf("user %v: a daemon survives the %s (%v): %q", user, end, err, left)
			}
		}
	}
}
