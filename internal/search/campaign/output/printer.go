// Package output words the events and results of a campaign.
//
// A result has two parts: a short one in the form of package result, and details for -v and the report. Each fact is in one of them.
package output

import (
	"time"

	"github.com/distkit/dist/internal/sys/rerun"
	"github.com/distkit/dist/internal/text/progress"
)

// SearchName is the name of the subtest that runs new trials.
const SearchName = "search"

// A Printer words what one campaign does. Set its fields before the first call, and call it from one goroutine.
type Printer struct {
	Verbose bool
	For     time.Duration // see campaign.Test

	// Command returns the command that runs one subtest of a search, or with "" the whole test.
	Command func(subtest string) rerun.Command
	// Distkit is the command that starts distkit.
	Distkit string
	// Print shows a line of progress at once.
	Print func(text string)

	signsOfLife, improvements *progress.Pacer
	fewestSteps               int // that progress has shown for the failure that is being shrunk
	stuckShown                int // see NewStuck
}
