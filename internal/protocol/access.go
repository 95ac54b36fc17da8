package protocol

import "slices"

// This file decides which requests use the same data, and could race inside a server.

// An Access says what a request does to the server's data. The zero Access may do anything.
type Access struct {
	ReadOnly bool     // it changes no data, though it may take a lock or end a transaction
	Atomic   bool     // the server does nothing else meanwhile
	Tables   []string // the tables or collections that it names; nil if it may use any
}

var readOnly = Access{ReadOnly: true}

// MayRace reports whether two writes that reach a server together could have a result that neither order of them has.
func (a Access) MayRace(b Access) bool {
	if a.ReadOnly || b.ReadOnly || a.Atomic || b.Atomic {
		return false
	}
	return a.Overlaps(b)
}

// Overlaps reports whether two requests to one server may use the same table.
func (a Access) Overlaps(b Access) bool {
	return a.Tables == nil || b.Tables == nil || slices.ContainsFunc(a.Tables, func(t string) bool { return slices.Contains(b.Tables, t) })
}

// And returns the Access of a request that has the statements of both.
func (a Access) And(b Access) Access {
	both := Access{ReadOnly: a.ReadOnly && b.ReadOnly}
	writesAnywhere := func(x Access) bool { return !x.ReadOnly && x.Tables == nil }
	if writesAnywhere(a) || writesAnywhere(b) {
		return both
	}
	both.Tables = slices.Concat(a.Tables, b.Tables)
	slices.Sort(both.Tables)
	both.Tables = slices.Compact(both.Tables)
	return both
}

// access returns that of one statement.
func (s sql) access() Access {
	var a Access
	for _, ref := range s.tables() {
		a.Tables = append(a.Tables, s[ref.to-1].name())
	}
	switch verb := s.verb(); {
	case verb.is("insert", "update", "delete", "replace", "merge"):
		return a
	case verb.is("select", "with", "values", "table"):
		if a.ReadOnly = !s.hasWrite(); a.ReadOnly && s.callsApplication() {
			return Access{}
		}
		return a
	case s.opensBody(), verb.is("begin") && s.at(1).is("not"):
		return Access{}
	case verb.is("begin", "start", "commit", "end", "rollback", "savepoint", "release", "xa", "lock", "unlock",
		"set", "reset", "show", "use", "discard", "prepare", "deallocate", "declare", "fetch", "close", "listen", "unlisten", "notify"):
		return readOnly
	}
	return Access{}
}

// hasWrite reports whether a query has a statement that changes data, as a WITH may.
func (s sql) hasWrite() bool {
	for i, t := range s {
		if t.is("insert", "update", "delete", "merge") && s.at(i-1).is("(", ")") {
			return true
		}
	}
	return false
}

// hasInnerWrite reports whether a part of a WITH changes data. PostgreSQL counts only the rows of the main statement.
func (s sql) hasInnerWrite() bool {
	for i, t := range s {
		if t.is("insert", "update", "delete", "merge") && s.at(i-1).is("(") {
			return true
		}
	}
	return false
}

// httpAccess returns the Access of a method.
func httpAccess(method string) Access {
	return Access{ReadOnly: method == "GET" || method == "HEAD" || method == "OPTIONS"}
}

// mongoAccess returns the Access of a command.
func mongoAccess(name, collection string) Access {
	switch name {
	case "insert", "update", "delete", "findAndModify":
		return Access{Tables: []string{collection}}
	case "find", "count", "distinct":
		return Access{ReadOnly: true, Tables: []string{collection}}
	case "getMore", "killCursors", "commitTransaction", "abortTransaction", "saslStart", "saslContinue":
		return readOnly
	}
	return Access{}
}
