package config

import (
	"fmt"
	"strings"
	"time"
)

// The years of a dateValue. Clocks count nanoseconds since 1970 in 63 bits, and faults need room to step them.
const minYear, maxYear = 1980, 2200

// A dateValue is a date, or a time of RFC 3339, with or without quotes. A date stands for midnight in UTC.
type dateValue struct{ p *time.Time }

func (v dateValue) set(n *node, r report) {
	if n.kind != kindString && n.kind != kindTime {
		wrongKind(n, v, r)
		return
	}
	v.parse(n.text, r)
}

func (v dateValue) parse(text string, r report) {
	date, err := time.Parse(time.DateOnly, text)
	if err != nil {
		date, err = time.Parse(time.RFC3339, text)
	}
	date = date.UTC().Truncate(time.Second)
	if err != nil || date.Year() < minYear || date.Year() > maxYear {
		r(pos{}, "is "+quote(text), mustBe(v))
		return
	}
	*v.p = date
}

func (v dateValue) literal() string {
	return spellString(strings.TrimSuffix(v.p.Format(time.RFC3339), "T00:00:00Z"))
}

func (v dateValue) allowed() string {
	return fmt.Sprintf("a date from %d to %d, such as 2027-06-30 or 2027-06-30T23:59:00Z", minYear, maxYear)
}
