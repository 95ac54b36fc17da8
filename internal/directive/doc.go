// Package directive is the grammar of the comment that states what a test
// needs:
//
//	//dist:nodes=3 ports=raft optional // as many as the quorum bears to lose, and one
//
// # Syntax
//
// A directive is a directive comment in the sense of go/ast.ParseDirective
// whose tool is dist. After the colon come words, separated by white space, in
// any order, each at most once:
//
//	nodes=N       N decimal, 1 to needs.MaxNodes, no sign, no leading zero
//	min=N         likewise, and not above nodes
//	program=NAME  letters, digits, '-' and '_', beginning with a letter or a digit, at most 64
//	ports=A,B     names as above, beginning with a letter, each once
//	late          only in the directive of a group, and not of all groups
//	group=NAME    a name as those of ports
//	reuse
//	shared
//	optional
//	timeout=D     a duration as time.ParseDuration has it, longer than 0, no sign
//
// At least one word must be there; nodes need not be. A word that begins with
// // starts a comment. Everything is case sensitive, and nothing is quoted.
//
// # Groups
//
// A test whose nodes are of several kinds has a directive for each kind:
//
//	//dist:nodes=3 program=nats group=broker
//	//dist:nodes=4 group=worker timeout=30s
//
// Each has the name of its group, or a program, whose name it is by default. nodes, min,
// program, ports and late apply per group, and nodes is required. The other words apply to
// the whole test, and go in one of its directives. See [Together].
//
// # Where it stands
//
// In the doc comment of a test, a benchmark or a fuzz target, a directive is
// for that function alone. Above the package clause of a _test.go file, it is
// for all functions of the package that state no size themselves.
//
// The tests of a package and those of its external test package (kv and
// kv_test) are in one binary, which knows them by name. Two tests of the same
// name have to need the same, and distgen reports it if they do not.
//
// # What is no directive of a test
//
// "//dist:ignore CODE reason" silences a finding of distvet, see [ParseIgnore].
//
// # After a change
//
// The bootstrap that distgen has written has the directives of that time. A
// test whose directive has a word that is not in the bootstrap fails, rather
// than run on the cluster that the old directive asked for. Plain go test does
// not notice that a word has gone, or that the directive above the package
// clause has changed; distvet and distgen -diff do. "dist test" generates what
// it needs.
//
// # Mistakes
//
// Go ignores a directive that it does not know, and takes a comment that only
// looks like a directive (// dist:nodes=3) for prose. So [Parse] is strict with
// directives and recognises near misses. It reports a mistake with its exact
// range and, if the intent is clear, with the text that would have been right.
// distvet and distgen show these mistakes.
package directive
