package yield

import (
	"hash/crc32"
	"strconv"
	"time"

	"github.com/distkit/dist/internal/search/vary"
)

// This file lists single yields, and takes exactly those of a list. So a failure can be shrunk to the few that it needs.

// siteID returns the vary.Single.Site of the nth site with a name.
func siteID(name string, nth int) uint32 {
	return crc32.ChecksumIEEE([]byte(name + " " + strconv.Itoa(nth)))
}

// TakeOnly has the Chooser take these yields, and no others. Call it before the first offer.
func (c *Chooser) TakeOnly(yields []vary.Single) { c.exact, c.isExact = yields, true }

// singlesAt returns those of the yields of TakeOnly that are at a site.
func (c *Chooser) singlesAt(site uint32) (yields []vary.Single) {
	for _, y := range c.exact {
		if y.Site == site {
			yields = append(yields, y)
		}
	}
	return yields
}

// nextSingle returns the yield of TakeOnly for the offer that a site has just had, if there is one.
func (c *Chooser) nextSingle(s *site) (turns int, pause time.Duration) {
	if len(s.singles) == 0 || s.singles[0].Offer != s.offers {
		return 0, 0
	}
	y := s.singles[0]
	if s.singles = s.singles[1:]; c.NoPauses {
		y.Pause = 0
	}
	return y.Turns, y.Pause
}
