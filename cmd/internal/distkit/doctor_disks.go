package distkit

import (
	"errors"

	"github.com/distkit/dist/internal/cluster/disk/volume"
	"github.com/distkit/dist/internal/fault"
	"github.com/distkit/dist/internal/sys/fusermount"
	"github.com/distkit/dist/runtime/diagnostics"
)

// checkDisks checks whether simulated disks work, by mounting one.
func checkDisks(c *check) *check {
	err := volume.TryMount()
	if err == nil {
		way := "mounted in a mount namespace for each node"
		if u, ok := errors.AsType[*volume.Unsupported](volume.Fallback()); ok {
			way = "mounted with " + fusermount.Name + ", because namespaces do not work: " + u.Op + ": " + u.Err.Error()
		}
		c.Details = append(c.Details, way)
		return c.ok("can have faults: %s", faultsNeeding(fault.NeedDisk))
	}
	if u, ok := errors.AsType[*volume.Unsupported](err); ok {
		c.Details = append(c.Details, u.Op+": "+u.Err.Error())
		if u.Remedy != "" {
			c.Details = append(c.Details, u.Remedy)
		}
	} else {
		c.Details = append(c.Details, err.Error())
	}
	for _, s := range diagnostics.NamespaceSwitches() {
		c.Details = append(c.Details, s.Name+" is "+s.Value+" ("+s.Remedy+")")
	}
	return c.warn("cannot fail here: tests fail if they inject %s", faultsNeeding(fault.NeedDisk))
}
