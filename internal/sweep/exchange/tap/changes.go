package tap

import "slices"

// This file tells whether a request has changed any data. If it has not, a sweep has little that could fail.

// MayChangeData reports whether the request is not known to have left the server's data as it was.
func (e *Exchange) MayChangeData() bool { return !e.access.ReadOnly && !e.noRows }

// SinceID returns the exchanges of a request from the first that may have the id; all of them if none does. The earlier ones are
// typically those of a middleware, which records a login even if the request then does nothing.
func SinceID(all []*Exchange) []*Exchange {
	return all[max(slices.IndexFunc(all, (*Exchange).MayHaveID), 0):]
}

// MissesRows reports whether a request tries to write in some recordings, and changes no row in any. If the id is to be seen, a write
// without it does not count as a try: a request that only reads may also delete expired sessions, and find none.
func MissesRows(recordings []*Recording) bool {
	var work []*Exchange
	for _, r := range recordings {
		work = append(work, SinceID(r.work())...)
	}
	showsID := slices.ContainsFunc(work, (*Exchange).MayHaveID)
	writes := slices.ContainsFunc(work, func(e *Exchange) bool { return !e.access.ReadOnly && (e.MayHaveID() || !showsID) })
	return writes && !slices.ContainsFunc(work, (*Exchange).MayChangeData)
}

// RepeatsItself reports whether some recordings are all of the same write, so that only the first run of a sweep can have been more than
// a duplicate. A request that ignores its id does not repeat itself if it makes a key of its own, or gets one from a server.
func RepeatsItself(recordings []*Recording) bool {
	census := make(map[uint32]int) // by checksum, the recordings that have it
	writes := false
	for _, r := range recordings {
		if slices.ContainsFunc(r.Exchanges, (*Exchange).MayHaveID) {
			return false
		}
		sums := make(map[uint32]bool)
		for _, e := range r.work() {
			sums[e.sum], writes = true, writes || e.MayChangeData()
		}
		for sum := range sums {
			census[sum]++
		}
	}
	fresh := 0 // a few runs may differ by chance, as when the clock in a header goes on
	for _, r := range recordings {
		if slices.ContainsFunc(r.work(), func(e *Exchange) bool { return census[e.sum] == 1 }) {
			fresh++
		}
	}
	return writes && 2*fresh < len(recordings)
}

// WritesBeside reports whether a request may change data on a server outside a group.
func WritesBeside(group string, recordings []*Recording) bool {
	return slices.ContainsFunc(recordings, func(r *Recording) bool {
		return slices.ContainsFunc(r.work(), func(e *Exchange) bool { return e.Group != group && e.MayChangeData() })
	})
}

func (r *Recording) work() []*Exchange {
	return slices.DeleteFunc(slices.Clone(r.Exchanges), func(e *Exchange) bool { return !e.IsWork() })
}
