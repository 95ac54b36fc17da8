// Package evidence decides whether a test passes, fails or is skipped, given what it had to exercise.
//
// Code that knows of something to exercise makes an [Item] of one of the kinds in [Table], and says whether it was met, or else why
// not. Lists are plain data, and add up across trials and machines: an item that is met anywhere is met. In the end [Policy.Decide]
// turns the list into a verdict, for scripted tests, searches, shards and sweeps alike.
//
// In a test or a trial, hand the items to Settle of internal/cluster/session/account, which acts on that verdict.
package evidence

import (
	"cmp"
	"slices"
)

// A Cause says why evidence is missing, which decides what becomes of the test.
type Cause string

// The causes, from the mildest to the gravest.
const (
	// Allowed is for something that the machine lacks, and that the user has allowed the test to be skipped for.
	Allowed Cause = "allowed"
	// Chance is for evidence that another run may well have, on a machine that is less busy. Try to get it before you report it.
	Chance Cause = "chance"
	// Machine is for something that this machine lacks, and that the test has not named.
	Machine Cause = "machine"
	// Always is for evidence that every run of the test lacks, and for a fault that the test has named and cannot have.
	Always Cause = "always"
)

// gravity orders the causes. The results of earlier releases have none. That of a later release may be a reason to fail.
func (c Cause) gravity() int {
	order := []Cause{Allowed, Chance, Machine, Always}
	if i := slices.Index(order, cmp.Or(c, Chance)); i >= 0 {
		return i
	}
	return len(order)
}

// An Item is one thing that a run has to exercise. Its JSON is a part of a shard's result, and so a stored format.
type Item struct {
	Kind    string `json:"kind"`              // the name of a row of Table
	Subject string `json:"subject,omitempty"` // which one of its kind; the same in every run, because users accept gaps by name
	Met     bool   `json:"met,omitempty"`
	Cause   Cause  `json:"cause,omitempty"` // if it is not met
	// Why says what was missed, without the subject and the remedy: "never succeeded (last error: 404)". Unmet items with the
	// same kind and reason share a line.
	Why string `json:"why,omitempty"`
}

// Met returns an item of the kind that has been met.
func (k *Kind) Met(subject string) Item { return Item{Kind: k.Name, Subject: subject, Met: true} }

// Unmet returns an item of the kind that has not been met.
func (k *Kind) Unmet(subject string, cause Cause, why string) Item {
	return Item{Kind: k.Name, Subject: subject, Cause: cause, Why: why}
}

// Item returns the result of [Kind.Met] or of [Kind.Unmet].
func (k *Kind) Item(subject string, met bool, cause Cause, why string) Item {
	if met {
		return k.Met(subject)
	}
	return k.Unmet(subject, cause, why)
}

// Name returns the name by which a user accepts the item as a gap: "fault:power-off".
func (i Item) Name() string {
	if i.Subject == "" {
		return i.Kind
	}
	return i.Kind + ":" + i.Subject
}

// A List is a set of items. Its methods never modify it.
type List []Item

// With returns the union of l and items, sorted, with one item for each name. That item is met if any of its copies is, and
// otherwise has their gravest cause. The result does not depend on the order of the input.
func (l List) With(items ...Item) List {
	all := slices.Concat(l, items)
	slices.SortFunc(all, func(a, b Item) int {
		return cmp.Or(cmp.Compare(a.Kind, b.Kind), cmp.Compare(a.Subject, b.Subject), preferred(a, b))
	})
	return slices.CompactFunc(all, Item.isCopyOf)
}

func (i Item) isCopyOf(other Item) bool { return i.Kind == other.Kind && i.Subject == other.Subject }

// Has reports whether the list has an item of the same name, met or not.
func (l List) Has(item Item) bool { return slices.ContainsFunc(l, item.isCopyOf) }

// preferred orders two copies of an item: one that is met comes first, then the gravest, and then the one with the most detailed
// reason.
func preferred(a, b Item) int {
	switch {
	case a.Met == b.Met:
		return cmp.Or(b.Cause.gravity()-a.Cause.gravity(), len(b.Why)-len(a.Why), cmp.Compare(a.Why, b.Why), cmp.Compare(a.Cause, b.Cause))
	case a.Met:
		return -1
	}
	return 1
}

// Such returns the items for which keep is true, after the copies of each have been added up.
func (l List) Such(keep func(Item) bool) List {
	return slices.DeleteFunc(l.With(), func(i Item) bool { return !keep(i) })
}

// Unmet returns the items that no copy has met.
func (l List) Unmet() List { return l.Such(func(i Item) bool { return !i.Met }) }

// OfFailedRun returns the items that count although their run has not passed. The failure may be why it has missed the others.
func (l List) OfFailedRun() List {
	return l.Such(func(i Item) bool { return i.Met || i.Kind == Fault.Name })
}
