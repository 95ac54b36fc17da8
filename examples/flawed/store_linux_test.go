package flawed

import (
	"context"
	"fmt"
	"strings"
	"testing"

	"github.com/distkit/dist"
	"github.com/distkit/dist/explore"
)

// This file has the subjects that sweep a store.

func valueOf(key string) string { return strings.Repeat(key, 600+dice().IntN(600)) }

func fill(ctx context.Context, _ struct{}) (none struct{}, _ error) {
	for i := range 3 + dice().IntN(3) {
		key := fmt.Sprint(i)
		if has(noTraffic) || store(dist.Self(ctx).Dir(), key, []byte(valueOf(key))) == nil {
			explore.Ack(ctx, key)
		}
	}
	return none, nil
}

func verify(ctx context.Context, keys []string) (none struct{}, _ error) {
	if left, _ := load(dist.Self(ctx).Dir(), "0"); left == "" && has(crash) { // the store is still empty, which is no failure
		dereferenceNil()
	}
	for _, key := range keys {
		value, err := load(dist.Self(ctx).Dir(), key)
		if err != nil {
			return none, err
		}
		if value != valueOf(key) && !has(blind) && !has(noTraffic) {
			return none, fmt.Errorf("key %s is lost", key)
		}
	}
	return none, nil
}

//dist:nodes=1
func TestCrashes(t *testing.T) {
	subject(t)
	explore.Crashes(t, dist.Require(t).Node(0), fill, verify)
}

//dist:nodes=1
func TestDiskErrors(t *testing.T) {
	subject(t)
	explore.DiskErrors(t, dist.Require(t).Node(0), fill, verify)
}
