package main

// A move is a released package whose code is now under internal/. What remains in its
// old directory is an alias package, which writeAliases generates.
type move struct {
	from, to   string // directories, relative to the root
	forEngines bool   // authors of engines import it, so it is not deprecated
}

// beforeMoves is the last release that has these packages in their old directories.
var beforeMoves = release{commit: "9bd9a933eabe6ca97cebd450ca20cc59d8eae834"}

var moves = []move{
	{from: "runtime/host", to: "internal/sys/host", forEngines: true},
	{from: "runtime/lockfile", to: "internal/sys/lockfile", forEngines: true},
	{from: "runtime/passfd", to: "internal/sys/passfd"},
	{from: "runtime/forkexec", to: "internal/sys/forkexec"},
	{from: "runtime/usersocket", to: "internal/sys/usersocket"},
	{from: "runtime/inspect", to: "internal/sys/inspect"},
	{from: "runtime/manager/allowance", to: "internal/sys/allowance"},
	{from: "runtime/events", to: "internal/failure/events"},
	{from: "runtime/artifacts", to: "internal/failure/artifacts"},
	{from: "runtime/wire", to: "internal/wire", forEngines: true},
	{from: "runtime/wire/ring", to: "internal/wire/ring"},
	{from: "runtime/network", to: "internal/network", forEngines: true},
	{from: "runtime/network/backend", to: "internal/network/backend"},
	{from: "runtime/network/links", to: "internal/network/links"},
	{from: "runtime/network/namespaces", to: "internal/network/namespaces"},
	{from: "runtime/volume", to: "internal/disk/volume"},
	{from: "runtime/engine", to: "internal/engine", forEngines: true},
	{from: "runtime/engine/away", to: "internal/engine/away"},
	{from: "runtime/engine/plugin", to: "internal/engine/plugin", forEngines: true},
	{from: "runtime/engine/process", to: "internal/engine/process"},
	{from: "runtime/program", to: "internal/engine/program"},
	{from: "runtime/cluster", to: "internal/core/legacy/cluster"},
}
