// Package wordless has tests that know nothing of simulation, for DIST_SIMULATE=all and -cover.
package wordless

// Where returns its argument. Each branch runs in one kind of process.
func Where(place string) string {
	switch place {
	case "node":
		return "node" // covered
	case "program":
		return "program" // covered
	}
	return "nowhere" // not covered
}
