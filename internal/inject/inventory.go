package inject

import (
	"context"
	"slices"

	"github.com/distkit/dist/internal/fault"
	"github.com/distkit/dist/runtime/cluster"
)

// Inventory returns what a node has that ops can select.
func (l Lease) Inventory(ctx context.Context, node int) fault.Inventory {
	own, ok := l.Lease.(*cluster.Hold)
	if !ok {
		return fault.Inventory{}
	}
	_, files, _ := own.DiskMatch(node, "/") // which matches nothing
	return fault.Inventory{
		Files:      slices.DeleteFunc(files, func(name string) bool { return name == "..." }),
		Failpoints: own.FailpointNames(ctx, node),
	}
}
