package stack

import (
	goruntime "runtime"
	"strings"
)

// All prints all goroutines, as much of them as is of use to anybody.
func All() []byte {
	for size := 256 << 10; ; size *= 4 {
		b := make([]byte, size)
		if n := goruntime.Stack(b, true); n < size || size >= 16<<20 {
			return b[:n]
		}
	}
}

// ShortName is a function's name without the path of its package.
func ShortName(symbol string) string {
	return symbol[strings.LastIndexByte(symbol, '/')+1:]
}
