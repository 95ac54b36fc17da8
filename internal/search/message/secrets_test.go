package message

import (
	"testing"

	"github.com/distkit/dist/internal/protocol"
	"github.com/distkit/dist/internal/text/secret"
)

func TestLabelHidesSecrets(t *testing.T) {
	secret.Learn("HOOK_TOKEN=correcthorsebattery")
	for _, token := range []string{"correcthorsebattery", "another1"} {
		if got, want := labelCache.get(protocol.Command{Verb: "POST", Object: "/hook/" + token}), "POST /hook/…"; got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
