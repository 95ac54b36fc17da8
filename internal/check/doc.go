// Package check has the checkers of histories. Each is a function of recorded data: it needs no
// test and no cluster, and does not modify its input.
//
// A checker gives one of three verdicts. An approximation decides only in the direction in which it
// is sound, and a history that could not have shown a violation is Unknown, never Valid.
package check
