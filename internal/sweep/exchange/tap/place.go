package tap

import (
	"fmt"
	"hash/crc32"
	"strings"
)

// A Place identifies an exchange without the names in it, such as "the second SELECT of six words". A replay falls back on it if no
// exchange has the command that has failed, as when the test draws the name of its schema anew. The zero Place matches nothing.
type Place struct {
	Form       uint32 // see Exchange.Form
	Occurrence int    // among the exchanges with that form, from 1
}

const (
	placeMark   = "@"
	placeFormat = "%08x.%d"
)

// Suffix returns the place as it follows a key in a replay command; "" if it has no form.
func (p Place) Suffix() string {
	if p.Form == 0 {
		return ""
	}
	return placeMark + fmt.Sprintf(placeFormat, p.Form, p.Occurrence)
}

// CutPlace splits a text into a key and its [Place.Suffix]. If there is no valid one, as in the commands of earlier releases, it
// returns the whole text.
func CutPlace(text string) (key string, p Place) {
	key, suffix, _ := strings.Cut(text, placeMark)
	if _, err := fmt.Sscanf(suffix, placeFormat, &p.Form, &p.Occurrence); err != nil || p.Occurrence < 1 || key+p.Suffix() != text {
		return text, Place{}
	}
	return key, p
}

// Form returns a hash of the request's route, of whether it has the id, and of its protocol.Form; 0 if its commands are unknown.
func (e *Exchange) Form() uint32 {
	if e.form == "" {
		return 0
	}
	return crc32.ChecksumIEEE(fmt.Appendln(nil, e.Group, e.OfClient(), e.hasID, e.form))
}
