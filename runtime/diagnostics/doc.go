// Package diagnostics turns a failure and its evidence into a Diagnosis: what
// could not be done, why, what to do about it, and whether trying again can
// help.
//
// Tests see a [Diagnosis] and an [Exit] in a dist.LostError. Those two types, with [Code], [Phase] and
// their constants, keep working in later releases. The rest of the API is for dist itself.
//
// It is one table and three small steps. The table (table.go) has a row for
// every diagnosis: its code, its words, its remedies by operating system and
// the fallbacks that fit; docs/reference/diagnoses.md is drawn from it. [Gather] measures
// what bears on a failure: who holds the address, which limit is used up, how
// the file is mounted. [Diagnose] then chooses the row and fills in its words: a
// pure function of the [Failure], so that it can be tested, and replayed, without
// the machine on which it went wrong. [Diagnosis.Error] lays the result out for a
// terminal.
//
// Gather never adds a failure of its own. It has half a second, and up to ten
// times as much on a machine that is overloaded. What takes longer is listed as
// not known. Most of the evidence comes from /proc, so there is more of it on Linux.
//
// Several nodes often fail together. [Fold] makes one failure of theirs. It leads
// with the node that the others are likeliest to have followed, names those that
// failed for the same cause, and has a line for each of the rest.
//
// The package is linked into the test binary of every package that uses dist. What
// the machine tells it has from package host; beside that and the standard library it
// uses golang.org/x/sys, nothing more.
package diagnostics
