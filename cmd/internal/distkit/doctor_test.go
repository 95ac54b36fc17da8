package distkit

import (
	"strings"
	"testing"
)

func TestCheckGoWithJSONInGOFLAGS(t *testing.T) {
	t.Setenv("GOFLAGS", "-json")
	if _, version := checkGo(t.Context(), new(check)); version == "" || strings.Contains(version, "{") {
		t.Errorf("the version is %q", version)
	}
}
