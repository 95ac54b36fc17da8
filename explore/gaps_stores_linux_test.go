package explore_test

import (
	"context"
	"os"
	"strings"
	"testing"

	"github.com/distkit/dist/explore"
	"github.com/distkit/dist/internal/failure/owed"
	"github.com/distkit/dist/internal/testenv"
)

//dist:nodes=1
func TestUntornWritesAreAGap(t *testing.T) {
	t.Setenv("DIST_STRICT", "1")
	t.Setenv("DIST_ACCEPT_GAPS", `["verify", "recovery"]`)
	t.Run("long", func(t *testing.T) { sweep(t, "a long write").want() })
	t.Run("short", func(t *testing.T) {
		r := sweep(t, "a short write")
		r.want("allows no gaps")
		r.wantLog("no write was torn")
	})
}

//dist:nodes=1
func TestDiskErrorWithoutTargetIsAGap(t *testing.T) {
	testenv.NeedExtended(t)
	r := &result{TB: t}
	explore.DiskErrors(r, nodeWith(t, "one byte"), fill, verify, explore.Only("eio", "short-write"))
	r.wantLog("no file operation can fail in that way; " + owed.Hit.Remedy + " [hit:short-write]")
}

// writesOnce returns a store that makes one write of some bytes, and survives anything.
func writesOnce(name string, size int) store {
	return store{name: name, verify: func(context.Context, []string) error { return nil }, fill: func(_ context.Context, ack func(int)) {
		f := must(os.OpenFile("log", os.O_CREATE|os.O_WRONLY|os.O_SYNC, 0o600))
		defer f.Close()
		must(f.WriteString(strings.Repeat("x", size)))
		ack(0)
	}}
}
