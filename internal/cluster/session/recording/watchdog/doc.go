// Package watchdog decides when to ask the nodes of a test that is about to time out for their
// stacks, and formats the answers.
package watchdog
