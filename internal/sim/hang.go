package sim

import (
	"fmt"
	"slices"
	"strings"

	"github.com/distkit/dist/internal/failure/stack"
	"github.com/distkit/dist/internal/search/hang"
	"github.com/distkit/dist/internal/sim/job"
)

// This file words the hang of test functions.

// describeHang returns the text of the failure.
func describeHang(h *job.Hang) string {
	text := fmt.Sprintf("the test hangs: it has not finished within %v of virtual time%s", h.After, whereItHangs(h))
	if h.IsForGood {
		return text
	}
	return text + "\nif it is not deadlocked and has to wait longer, give that wait a deadline, as with context.WithTimeout"
}

// whereItHangs says where the test is, what is in its way, and what its goroutines and the nodes wait for. Each line
// begins with a newline.
func whereItHangs(h *job.Hang) string {
	all := stack.Parse(h.Test)
	tests := hang.Tests(all) + hang.WaitsOfTest(all)
	return strings.Join(slices.Concat([]string{tests}, h.Blockers, hang.Waits(h.Nodes)), "\n")
}
