// Package helper hides a timer from the test that uses it.
package helper

import "time"

// Later calls f after a second.
func Later(f func()) { time.AfterFunc(time.Second, f) }
