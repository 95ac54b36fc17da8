package mistakes

import (
	"context"
	"time"
)

// ttl is how long every lock, claim and rate-limit window lasts.
const ttl = 500 * time.Millisecond

type (
	// An action does something about one id. As a handler, its error becomes status 500.
	action func(ctx context.Context, s *service, id string) error
	// An invariant holds once a call for id has succeeded. calls has the outcome of each.
	invariant func(ctx context.Context, s *service, id string, calls []error) error
)

type mistake struct {
	name         string
	buggy, fixed action
	check        invariant
	seed         action // optional and idempotent: runs in the test before each request
	await        action // optional: waits in the test for background work
	lease        time.Duration
}

var mistakes = []mistake{
	// A retry loop repeats a write that may have been committed.
	{name: "blind-retry", buggy: tip, fixed: tipFixed, check: creditedPerCall},
	// A transaction at READ COMMITTED does not make "check, then insert" atomic.
	{name: "check-then-insert", buggy: grantBonus, fixed: creditOnce, check: creditedOnce},
	// A deferred COMMIT assigns its error to a variable that is not the result.
	{name: "lost-commit-error", buggy: deposit, fixed: creditOnce, check: creditedOnce},
	// One statement of a transaction runs on the pool instead.
	{name: "outside-transaction", buggy: refund, fixed: creditOnce, check: creditedOnce},
	// Without rows.Err, a result that was cut short looks complete.
	{name: "unchecked-rows", buggy: invoice, fixed: invoiceFixed, seed: seedItems, check: invoiced},
	// Any error of a lookup is taken to mean that there is no such row.
	{name: "error-as-absence", buggy: signIn, fixed: signInFixed, seed: seedPlan, check: planKept},

	// A webhook is marked as seen before it is processed.
	{name: "marked-too-early", buggy: webhook, fixed: webhookFixed, check: creditedOnce},
	// Only the first INCR of a rate limiter is followed by EXPIRE.
	{name: "incr-then-expire", buggy: countAttempt, fixed: countAttemptFixed, check: counterExpires, lease: ttl},
	// The cache is only written if the row changed, which it does not on a retry.
	{name: "stale-cache", buggy: cancelPlan, fixed: cancelPlanFixed, seed: seedCachedPlan, check: planCanceled},
	// Nothing stops a write whose lock has expired.
	{name: "unfenced-lock", buggy: locked(creditIfNew), fixed: locked(creditOnce), check: creditedOnce, lease: ttl},

	// The idempotency key is stored in a transaction that can roll back after the charge.
	{name: "key-rolled-back", buggy: checkout, fixed: checkoutFixed, check: paidOnce},
	// A charge whose outcome is unknown is recorded as declined.
	{name: "unknown-as-declined", buggy: renew, fixed: renewFixed, check: booksAgree},
	// No worker takes over an order that was left in progress.
	{name: "stuck-in-progress", buggy: capture, fixed: captureFixed, check: paidOnce, lease: ttl},
	// The relay takes a message out of the outbox before it has been delivered. See pollers.
	{name: "outbox", buggy: placeOrder, fixed: placeOrder, await: awaitCharge, check: chargedOnce, lease: ttl},
}

// pollers holds the background work of a route.
var pollers = map[string]func(context.Context, *service) error{
	"/buggy/outbox": relay,
	"/fixed/outbox": relayFixed,
}
