package gauntlet

import (
	"context"
	"fmt"
	"math/rand/v2"
	"strconv"
	"strings"
	"time"

	"github.com/distkit/dist/workload"
)

// This file makes the store a stream, a lock server, and the subject of a custom workload.

func (c client) Publish(ctx context.Context, key, value string) (uint64, error) {
	short := strings.TrimRight(value, "x") // the store is too slow for the padding
	read, err := c.do(ctx, request{{"append", "", fmt.Sprint(key, " ", short, " ", len(value)-len(short))}, {Do: "length"}})
	if err != nil {
		return 0, err
	}
	return strconv.ParseUint(read[1][0], 10, 64)
}

func (c client) Watch(ctx context.Context, after uint64, emit func(workload.Event)) error {
	for tick := time.Tick(10 * time.Millisecond); ctx.Err() == nil; <-tick {
		lines, err := c.one(ctx, "tail", "", fmt.Sprint(after))
		if err != nil {
			return err
		}
		for _, line := range lines {
			after++
			e, padding := workload.Event{Position: after}, 0
			fmt.Sscan(line, &e.Key, &e.Value, &padding)
			e.Value += strings.Repeat("x", padding)
			emit(e)
		}
	}
	return ctx.Err()
}

const ttl = 200 * time.Millisecond

// applyToLock returns the next state of a lock, and its token if the request succeeds. A state is the token, the
// expiry and the owner. A claim is an owner and the time. Times are in milliseconds.
func applyToLock(state []string, do, claim string) (next, granted []string) {
	var token, expiry, now int64
	var holder, owner string
	fmt.Sscan(strings.Join(state, ""), &token, &expiry, &holder)
	fmt.Sscan(claim, &owner, &now)
	switch held := now < expiry; {
	case do == "acquire" && !held:
		token, expiry = token+1, now+ttl.Milliseconds()
	case !held || holder != owner:
		return state, nil
	case do == "renew":
		expiry = now + ttl.Milliseconds()
	default:
		expiry = 0
	}
	return []string{fmt.Sprint(token, expiry, " ", owner)}, []string{fmt.Sprint(token)}
}

func (c client) Acquire(ctx context.Context, name, owner string) (uint64, bool, error) {
	granted, err := c.one(ctx, "acquire", name, owner)
	token, _ := strconv.ParseUint(strings.Join(granted, ""), 10, 64)
	return token, token > 0, err
}

func (c client) Renew(ctx context.Context, name, owner string) (bool, error) {
	granted, err := c.one(ctx, "renew", name, owner)
	return len(granted) > 0, err
}

func (c client) Release(ctx context.Context, name, owner string) error {
	_, err := c.one(ctx, "release", name, owner)
	return err
}

// counter requires the final length of a list to cover the acknowledged appends.
var counter = workload.Spec[bool, int]{
	Name: "counter",
	Next: func(_ *rand.Rand, write bool) bool { return write },
	Check: func(ops []workload.Operation[bool, int]) (found []workload.Anomaly) {
		acknowledged := 0
		for i, op := range ops {
			if op.Write && op.Known {
				acknowledged++
			} else if op.Final && op.Out < acknowledged {
				found = append(found, workload.Anomaly{Name: "lost increment", Ops: []int{i}})
			}
		}
		return found
	},
}

func (c client) Do(ctx context.Context, increment bool) (int, error) {
	if increment {
		return 0, c.Add(ctx, "1")
	}
	length, err := c.one(ctx, "length", "", "")
	if err != nil {
		return 0, err
	}
	return strconv.Atoi(length[0])
}
