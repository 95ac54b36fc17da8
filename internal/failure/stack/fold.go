package stack

import (
	"fmt"
	"strings"
)

// Fold replaces each run of frames of the standard library in some lines of text by one line, which names the outermost. The lines
// may be indented with spaces, and those that belong to no frame stay.
func Fold(lines []string) (folded []string) {
	for len(lines) > 0 {
		n, outermost := 0, ""
		for ; 2*n+1 < len(lines); n++ {
			f := Frame{Function: parseCall(strings.TrimLeft(lines[2*n], " "))}
			position := strings.TrimLeft(lines[2*n+1], " ")
			f.File, f.Line, _ = parsePosition(position)
			if !strings.HasPrefix(position, "\t") || f.Line == 0 || f.isTest() || !f.IsStandard() && !f.IsPanic() {
				break
			}
			outermost = f.Function
		}
		if n == 0 {
			folded, lines = append(folded, lines[0]), lines[1:]
			continue
		}
		line := lines[0][:len(lines[0])-len(strings.TrimLeft(lines[0], " "))] + "… " + outermost
		if n > 1 {
			line += fmt.Sprintf(", and %d more in the standard library", n-1)
		}
		folded, lines = append(folded, line), lines[2*n:]
	}
	return folded
}
