// Package owed lists what a run has to exercise, and decides what follows from the items that it has not met.
//
// Code that knows of something to exercise makes an [Item] of one of the kinds in [Table], and says whether it was met.
// Lists are plain data, and add up across trials and machines: an item that is met anywhere is met. In the end a [Policy]
// settles the list. An unmet item of a required kind is "not checked", and fails the test or command. Any other is a gap,
// which is printed as "not covered", and fails only under DIST_STRICT.
//
// In a test or a trial, hand the items to Settle of internal/cluster/session/account, which does all of that.
package owed

import (
	"cmp"
	"slices"
)

// An Item is one thing that a run has to exercise. Its JSON is a part of a shard's result, and so a stored format.
type Item struct {
	Kind    string `json:"kind"`              // the name of a row of Table
	Subject string `json:"subject,omitempty"` // which one of its kind; the same in every run, because users accept gaps by name
	Met     bool   `json:"met,omitempty"`
	// Why says what was missed, without the subject and the remedy: "never succeeded (last error: 404)". Unmet items with the
	// same kind and reason share a line.
	Why string `json:"why,omitempty"`
}

// Item returns an item of the kind. why is dropped if the item is met.
func (k *Kind) Item(subject string, met bool, why string) Item {
	if met {
		why = ""
	}
	return Item{Kind: k.Name, Subject: subject, Met: met, Why: why}
}

// Unmet returns an item of the kind that has not been met.
func (k *Kind) Unmet(subject, why string) Item { return k.Item(subject, false, why) }

// OptionItem returns an item for an option, or for one of its arguments, that is met if it has an effect. Its subject has no
// quotes, which accept_gaps would have to escape: Without(stop).
func OptionItem(option, argument string, hasEffect bool, because string) Item {
	if argument != "" {
		option += "(" + argument + ")"
	}
	return Option.Item(option, hasEffect, "no effect, because "+because)
}

// UndrawnItem returns an item of the kind Undrawn. All have the same reason, so that they share one line.
func UndrawnItem(subject string, met bool) Item { return Undrawn.Item(subject, met, "never tried") }

// Name returns the name by which a user accepts the item as a gap: "fault:power-off".
func (i Item) Name() string {
	if i.Subject == "" {
		return i.Kind
	}
	return i.Kind + ":" + i.Subject
}

// A List is a set of items. Its methods never modify it.
type List []Item

// With returns the union of l and items, sorted, with one item for each name. That item is met if any of its copies is.
// The result does not depend on the order of the input.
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

// preferred orders two copies of an item: one that is met comes first, and then the one with the most detailed reason.
func preferred(a, b Item) int {
	switch {
	case a.Met == b.Met:
		return cmp.Or(cmp.Compare(len(b.Why), len(a.Why)), cmp.Compare(a.Why, b.Why))
	case a.Met:
		return -1
	}
	return 1
}

// Unmet returns the items that no copy has met.
func (l List) Unmet() List { return l.without(func(i Item) bool { return i.Met }) }

// OutsideSearch returns the items that are owed by a run that is not a whole search; see [Kind.SearchOnly].
func (l List) OutsideSearch() List {
	return l.without(func(i Item) bool { return kindOf(i).SearchOnly })
}

// Optional returns the items whose kind is not required.
func (l List) Optional() List { return l.without(func(i Item) bool { return kindOf(i).Required }) }

func (l List) without(drop func(Item) bool) List { return slices.DeleteFunc(l.With(), drop) }
