// Package b has no site, and imports nothing.
package b

import _ "unsafe" // for go:linkname

//go:linkname order github.com/distkit/dist/testdata/simulation/order/z.Order
var order string

func init() { order += "b" }
