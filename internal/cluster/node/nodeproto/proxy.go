package nodeproto

import (
	"maps"
	"slices"

	"github.com/distkit/dist/internal/sys/noproxy"
)

// NoProxy returns the variables to set on top of env so that a node's commands reach its cluster without a web proxy.
func NoProxy(env []string, id *Identity) []string {
	return noproxy.Exempt(env, func() []string {
		all := slices.Collect(maps.Values(id.Listen))
		for _, g := range append(slices.Clip(id.Groups), id.GroupIdentity) {
			for _, addrs := range g.Addrs {
				all = append(all, addrs...)
			}
		}
		return all
	})
}
