// Package assertions shows a program with assertions of Antithesis' Go SDK under explore.Run:
//
//	go test -tags enable_antithesis_sdk -v -run TestTickets
//
// With TICKETS_BUG=oversell, an assertion fails the trial.
package assertions
