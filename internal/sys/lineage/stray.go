package lineage

// A Stray is a killed process that had left its node's process group.
type Stray struct {
	PID  int
	Args []string // nil if it was exiting already
}
