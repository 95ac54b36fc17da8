package config

import (
	"time"

	"github.com/distkit/dist/internal/sys/epoch"
)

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
	date, ok := epoch.Parse(text)
	if !ok {
		r(pos{}, "is "+quote(text), mustBe(v))
		return
	}
	*v.p = date
}

func (v dateValue) literal() string { return spellString(epoch.Format(*v.p)) }

func (v dateValue) allowed() string { return epoch.Allowed() }
