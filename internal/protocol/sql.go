package protocol

import (
	"slices"
	"strings"
)

// This file decides which statements a server could refuse.

// A query is some SQL that is sent as one text.
type query struct {
	command    Command // the zero Command if the text is empty or unknown
	statements []statement
	access     Access
	uncounted  bool // it may change rows that the server leaves out of its count
}

// A statement is a part of a query.
type statement struct {
	role role
	at   int // the offset at which an error takes its place
}

// A role is what matters about a statement when it is to be refused.
type role int

const (
	harmless  role = iota
	usesData       // by a table or a function
	procedure      // it may use data, and may also commit
	begins
	controlsXA
	commits
	rollsBack
)

// mayWait reports whether the statement may wait for a lock, and so may fail on any server.
func (s statement) mayWait() bool { return s.role == usesData || s.role == procedure }

// A sqlReader reads the queries of one connection.
type sqlReader struct {
	dialect  dialect
	declared map[string]role // the statements that PREPARE has named
}

func newSQLReader(d dialect) sqlReader { return sqlReader{d, make(map[string]role)} }

func (r sqlReader) read(text string) (q query) {
	tokens := r.dialect.tokenize(text)
	q.access = readOnly
	for _, s := range tokens.split() {
		q.statements = append(q.statements, statement{r.roleOf(s), s[0].at})
		q.access = q.access.And(s.access())
		q.uncounted = q.uncounted || s.hasInnerWrite()
	}
	if object := withoutLeadingComments(text); object != "" {
		q.command = Command{Object: strings.Clone(object[:min(len(object), window)]), Outline: tokens.outline(text)}
	}
	return q
}

func withoutLeadingComments(text string) string {
	for {
		switch text = strings.TrimLeft(text, " \t\r\n;"); {
		case strings.HasPrefix(text, "--"):
			_, text, _ = strings.Cut(text, "\n")
		case strings.HasPrefix(text, "/*"):
			_, text, _ = strings.Cut(text, "*/")
		default:
			return text
		}
	}
}

// isSQL tells a query from other text.
func (d dialect) isSQL(text string) bool {
	return d.tokenize(text).verb().is("select", "with", "insert", "update", "delete", "replace", "merge",
		"begin", "start", "commit", "rollback", "savepoint", "set", "show", "call", "do", "execute", "create")
}

// roleOf also notes what the statement prepares.
func (r sqlReader) roleOf(s sql) role {
	verb := s.verb()
	next := s.at(1)
	setsUserVariable := verb.is("set") && next.is("@") && s.at(2).isName()
	isBlock := verb.is("do") && r.dialect == pgDialect // in MySQL, DO is a SELECT without a result
	switch {
	case verb.is("insert", "update", "delete", "replace", "merge"):
		return usesData
	case verb.is("lock", "truncate", "refresh") && r.dialect == pgDialect: // MySQL would commit first
		return usesData
	case verb.is("call"), isBlock, verb.is("begin") && next.is("not"):
		return procedure
	case verb.is("select", "with", "values", "do") && s.usesData(), setsUserVariable && s.usesData():
		return usesData
	case verb.is("prepare"):
		body := slices.IndexFunc(s, func(t token) bool { return t.is("as", "from") })
		if body > 0 {
			remember(r.declared, next.name(), r.roleOfBody(s[body+1:]))
		}
	case verb.is("execute") && next.is("immediate"):
		return r.roleOfBody(s[2:])
	case verb.is("execute"):
		if role, ok := r.declared[next.name()]; ok {
			return role
		}
		return procedure
	case verb.is("begin"), verb.is("start") && next.is("transaction"):
		return begins
	case verb.is("xa"):
		return controlsXA
	case verb.is("commit", "end") && !next.is("prepared"):
		return commits
	case verb.is("rollback") && !s.has("to"):
		return rollsBack
	}
	return harmless
}

// roleOfBody returns the role of a statement within another. MySQL has that in a string or in a variable.
func (r sqlReader) roleOfBody(s sql) role {
	switch {
	case r.dialect == pgDialect:
		return r.roleOf(s)
	case s.at(0).kind == stringToken:
		return r.roleOf(r.dialect.tokenize(s[0].name()))
	}
	return procedure
}

// sql is the tokens of a query, or of a part of one.
type sql []token

// at returns the zero token for an index that is out of range.
func (s sql) at(i int) token {
	if i < 0 || i >= len(s) {
		return token{}
	}
	return s[i]
}

func (s sql) has(keyword string) bool {
	return slices.ContainsFunc(s, func(t token) bool { return t.is(keyword) })
}

// verb returns the first keyword.
func (s sql) verb() token {
	return s.at(slices.IndexFunc(s, func(t token) bool { return !t.is("(", ";") }))
}

// split returns the statements. One that may have others in its body extends to the end of the query.
func (s sql) split() (statements []sql) {
	for len(s) > 0 {
		end := slices.IndexFunc(s, func(t token) bool { return t.text == ";" })
		if end < 0 || s[:end].opensBody() {
			return append(statements, s)
		}
		if end > 0 {
			statements = append(statements, s[:end])
		}
		s = s[end+1:]
	}
	return statements
}

func (s sql) opensBody() bool {
	if s.verb().is("create", "alter") {
		return slices.ContainsFunc([]string{"begin", "then", "do"}, s.has)
	}
	return s.verb().is("if", "case", "loop", "while", "repeat", "for") || s.has("atomic")
}

// usesData reports whether a statement names a table, or a function of the application, or waits for an advisory lock.
func (s sql) usesData() bool {
	return s.tables() != nil || s.callsApplication() || s.calls(waitsForLock)
}

// callsApplication reports whether a statement calls a function that the server does not bring along.
func (s sql) callsApplication() bool {
	for i := range s {
		if s.isCall(i) && s.at(i-1).is(".") && !s.at(i-2).is("pg_catalog") {
			return true
		}
	}
	return s.calls(func(name string) bool { return !isBuiltin(name) })
}

// calls reports whether a statement calls a function whose name satisfies such.
func (s sql) calls(such func(name string) bool) bool {
	for i, t := range s {
		if s.isCall(i) && such(t.name()) {
			return true
		}
	}
	return false
}

// isCall reports whether s[i] is a name with arguments, rather than a type with a length or an alias with columns.
func (s sql) isCall(i int) bool {
	return s[i].isName() && s.at(i+1).is("(") && !s.at(i-1).is("as", ":", ")", "with", "recursive")
}

// A tableRef is a place where a query names a table.
type tableRef struct {
	from, to int // the tokens of the name, with its schema
	depth    int // in parentheses
}

// tables finds the tables of a query. It leaves out functions, and the names that WITH defines.
func (s sql) tables() (refs []tableRef) {
	clauses := []token{{}} // the keyword of the current one at each depth, since FROM also occurs in the arguments of functions
	defined := make(map[string]bool)
	defining := make(map[int]string) // by depth; within its definition, a name still means a table
	for i, t := range s {
		depth := len(clauses) - 1
		var reads, writes bool
		switch {
		case t.is("("):
			clauses = append(clauses, token{})
		case t.is(")") && depth > 0:
			clauses = clauses[:depth]
			defined[defining[depth-1]] = true
		case t.is(";", "select", "insert", "delete", "merge", "by", "limit", "returning"), t.is("replace") && !s.isCall(i):
			clauses[depth] = t
		case t.is("as") && s.at(i+1).is("(", "materialized"):
			defining[depth] = s.at(i - 1).name()
		case t.is("from") && clauses[depth].is("select", "delete") && !s.at(i-1).is("distinct"):
			clauses[depth] = t
			reads = true
		case t.is(",", "join"):
			reads = clauses[depth].is("from")
		case t.is("into"):
			writes = clauses[depth].is("insert", "replace", "merge")
		case t.is("update"):
			writes = i == 0 || s[i-1].is("(", ")", ";")
		}
		if !reads && !writes {
			continue
		}
		ref, ok := s.tableAt(i + 1)
		if !ok || defined[s[ref.from].name()] {
			continue
		}
		if writes || !s.isCall(ref.to-1) {
			ref.depth = depth
			refs = append(refs, ref)
		}
	}
	return refs
}

// tableAt reads the name that begins at s[i], or after some modifiers.
func (s sql) tableAt(i int) (_ tableRef, ok bool) {
	for s.at(i).is("(", "only", "lateral", "ignore", "low_priority") {
		i++
	}
	ref := tableRef{from: i, to: i + 1}
	for s.at(ref.to).is(".") && s.at(ref.to+1).isName() {
		ref.to += 2
	}
	return ref, s.at(i).isName() && !s.at(i).is("select", "with", "values")
}
