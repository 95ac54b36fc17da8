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

// ShortName is a function's name without the path of its package, or those of its type arguments.
func ShortName(symbol string) string {
	if !strings.ContainsAny(symbol, "[], *(") { // each call needs this, so spare it the copy
		return symbol[strings.LastIndexByte(symbol, '/')+1:]
	}
	var b strings.Builder
	for symbol != "" {
		end := strings.IndexAny(symbol, "[], *(") + 1
		if end == 0 {
			end = len(symbol)
		}
		b.WriteString(symbol[strings.LastIndexByte(symbol[:end], '/')+1 : end])
		symbol = symbol[end:]
	}
	return b.String()
}
