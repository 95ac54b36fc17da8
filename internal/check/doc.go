// Package check checks recorded histories for consistency. Each checker is a function of recorded
// data: it needs no test and no cluster, and does not modify its input.
//
// A checker returns one of three verdicts. An approximate check returns only the verdict for which
// it is sound, and a history that could not have shown a violation is Unknown, never Valid.
package check
