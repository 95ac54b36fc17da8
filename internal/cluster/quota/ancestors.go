package quota

import "github.com/distkit/dist/internal/sys/host"

// ancestors returns the ancestors of this process, as far as the system reveals them.
func ancestors() map[int]bool {
	above := make(map[int]bool)
	for _, pid := range host.Ancestors() {
		above[pid] = true
	}
	return above
}
