// Package recording records the events of a test binary, and keeps the artifacts of failed tests:
// logs, stacks, directories and facts about the machine.
package recording
