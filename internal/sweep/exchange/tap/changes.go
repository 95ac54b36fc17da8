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

// MissesRows reports whether a request tries to write in some recordings, and changes no row in any.
func MissesRows(recordings []*Recording) bool {
	var work []*Exchange
	for _, r := range recordings {
		ofNodes := slices.DeleteFunc(slices.Clone(r.Exchanges), func(e *Exchange) bool { return !e.IsWork() })
		work = append(work, SinceID(ofNodes)...)
	}
	writes := slices.ContainsFunc(work, func(e *Exchange) bool { return !e.access.ReadOnly })
	return writes && !slices.ContainsFunc(work, (*Exchange).MayChangeData)
}
