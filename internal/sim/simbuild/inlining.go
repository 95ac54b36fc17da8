package simbuild

// These are patterns below dist's module.
var (
	// coldPackages are compiled without inlining. They leave out the examples and the servers that dist tests itself with, which
	// stand for the user's code.
	coldPackages = []string{"", "/internal/...", "/runtime/...", "/explore", "/history", "/nemesis", "/workload"}

	// hotPackages are the exceptions: the simulator, and what runs for each system call, message or yield.
	hotPackages = []string{
		"/internal/sim/...", "/internal/cluster/disk/durable", "/internal/cluster/wire/...", "/internal/failure/stack",
		"/internal/fault/point", "/internal/fault/preempt/...", "/internal/text/secret",
	}
)

// inliningFlags returns the flags that turn inlining off for most of dist. Those packages are most of a first build, and inlining is
// about a third of their cost, partly because each has to instantiate the generic code in the bodies that it imports. A trial spends
// only a few percent of its time in them.
//
// Only the last -gcflags that matches a package counts, so these repeat the common flags of all packages, and have to precede the
// user's.
func inliningFlags(common string) (flags []string) {
	const prefix = "-gcflags=github.com/distkit/dist"
	for _, pattern := range coldPackages {
		flags = append(flags, prefix+pattern+"="+common+" -l")
	}
	for _, pattern := range hotPackages {
		flags = append(flags, prefix+pattern+"="+common)
	}
	return flags
}
