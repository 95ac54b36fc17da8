//go:build !unix

package stamp

import "time"

func changed(string) time.Time { return time.Time{} }
