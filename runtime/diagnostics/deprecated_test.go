package diagnostics

import (
	"testing"

	"github.com/distkit/dist/internal/sys/host"
)

func TestOOMKillsForwards(t *testing.T) {
	before, got, after := host.OOMKills(), OOMKills(), host.OOMKills()
	if before == nil || after == nil {
		t.Skip("this system does not count OOM kills")
	}
	if got == nil || *got < *before || *got > *after {
		t.Errorf("OOMKills() is not between %d and %d", *before, *after)
	}
}
