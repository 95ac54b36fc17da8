package spelling

import "strings"

// Command returns the name under which messages show a cluster owner. The
// registry and the JSON of distkit ps record owners as "dist up" and
// "dist test", which cannot change; users type "distkit up" and "distkit test".
func Command(ownerKind string) string {
	if sub, ok := strings.CutPrefix(ownerKind, "dist "); ok {
		return "distkit " + sub
	}
	return ownerKind
}
