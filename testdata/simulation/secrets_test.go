package simulation

import (
	"context"
	"errors"
	"log"
	"os"
	"testing"

	"github.com/distkit/dist"
	"github.com/distkit/dist/explore"
)

func refuseLogin(_ context.Context, login string) (string, error) {
	log.Println("trying", login)
	return "", errors.New("refused " + login)
}

// TestSecrets fails with three secrets that end in WAY: one of its own environment, one of dist.Env, and one that is only in a URL.
//
//dist:nodes=1 group=client simulate
//dist:nodes=1 group=service program=server
func TestSecrets(t *testing.T) {
	explore.Run(t, func(t *explore.T) {
		password, token := "OfURL"+os.Getenv("WAY"), "OfNode"+os.Getenv("WAY")
		dsn := explore.Choose(t, "db://app:"+password+"@a/app?mode=fast", "db://app:"+password+"@b/app?mode=fast")
		c := dist.Require(t, dist.Env("SERVICE_TOKEN="+token))
		_, err := dist.Call(t.Context(), c.Group("client").Node(0).Try(), refuseLogin, os.Getenv("API_KEY")+" "+token+" "+dsn)
		t.Fatal(err)
	})
}
