package inspect

import "github.com/distkit/dist/internal/sys/usersocket"

// Registry has a file for each test binary that can be asked. Its format also covers what is asked.
var Registry = usersocket.Registry[Record, *Record]{Dir: "tests", Suffix: ".test", Format: 1, Writer: "a test binary"}

// A Record is what the file of a test binary says.
type Record struct {
	usersocket.Entry
	Package string `json:"package"` // import path
}

// Tidy removes what test binaries have left that have ended.
func Tidy() {
	dead, _ := Registry.Dead() // whoever is asked next finds out what is wrong
	for _, file := range dead {
		usersocket.RemoveDead(file)
	}
}
