package e2e

import (
	"errors"
	"io/fs"
	"strings"
	"testing"
)

//dist:nodes=1 program=full
func TestReplace(t *testing.T) {
	n, ctx := require(t).Node(0), t.Context()
	old := []string{"old", "/data/old", "/etc/old"} // in its directory, a volume of the image, and the container
	for _, name := range old {
		if err := n.WriteFile(ctx, name, []byte("old"), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	n.Pause()
	n.Replace(ctx)
	for _, name := range old {
		if _, err := n.ReadFile(ctx, name); !errors.Is(err, fs.ErrNotExist) {
			t.Errorf("read %s: %v", name, err)
		}
	}
	wants{"/file/data/init": "volume", "/file/etc/server/server.conf": "name = node-1\n"}.check(t, n)

	n.Kill()
	if err := n.Try().Disk().FlipBits(1); err == nil || !strings.Contains(err.Error(), "node-1 is a container") {
		t.Errorf("damage is not refused with the reason: %v", err)
	}
}
