package program

import (
	"os"
	"strings"
	"testing"

	"github.com/distkit/dist/internal/cluster/engine"
)

func TestLookUpUser(t *testing.T) {
	if u, err := lookUpUser("12:34"); err != nil || *u != (engine.User{UID: 12, GID: 34}) {
		t.Errorf("12:34 is %v, %v", u, err)
	}
	if _, err := os.Stat("/etc/passwd"); err != nil {
		t.Skip(err)
	}
	if u, err := lookUpUser("root"); err != nil || u.UID != 0 {
		t.Errorf("root is %v, %v", u, err)
	}
	if _, err := lookUpUser("no-such-user"); err == nil || !strings.Contains(err.Error(), "has no user no-such-user") {
		t.Errorf("nobody: %v", err)
	}
}
