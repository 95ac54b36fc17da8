package nodefiles

import (
	"crypto/rand"
	"strings"
)

// RunPrefix and a run's ID form the name of the run's temporary directory. By that name a later run recognizes the directory, and
// removes it if its owner has died.
const RunPrefix = "dist-"

const runIDLen = 16

// NewRunID returns a random ID for a run.
func NewRunID() string { return strings.ToLower(rand.Text()[:runIDLen]) }

// IsRunID reports whether [NewRunID] could have returned id.
func IsRunID(id string) bool {
	return len(id) == runIDLen && strings.Trim(id, "abcdefghijklmnopqrstuvwxyz234567") == ""
}
