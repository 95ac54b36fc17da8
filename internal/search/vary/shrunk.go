package vary

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"
)

// A Single is one yield of a trial. It is named by its site and a count, so it survives edits elsewhere, such as added logging.
type Single struct {
	Site  uint32 // a hash of the name
	Offer int    // which of the offers at that site, from 1
	Turns int    // that the goroutine gives up, unless it pauses
	Pause time.Duration
}

// MaxSingles is how many yields of a trial are listed. One with more is not shrunk that far.
const MaxSingles = 100_000

// Shrunk says how the trial of a seed has been shrunk. Its text is a part of replay commands, so that form can never change.
type Shrunk struct {
	Schedule uint64   // see faultplan.Plan
	Odds     Odds     // without Yield and Stall
	Yields   []Single // in their order
}

// NewShrunk returns the Shrunk of a trial; nil if it has too many yields for a command.
func NewShrunk(schedule uint64, odds Odds, yields []Single) *Shrunk {
	const most = 8
	if len(yields) > most {
		return nil
	}
	return &Shrunk{Schedule: schedule, Odds: odds.ForYields(nil), Yields: yields}
}

// String returns the schedule, and the variations and the yields that are left: "0,short-read:2,1kx3ab:4:8,9fq01z:1:500us".
func (s Shrunk) String() string {
	parts := []string{fmt.Sprint(s.Schedule)}
	for _, kind := range slices.Sorted(maps.Keys(s.Odds)) {
		parts = append(parts, fmt.Sprint(kind, ":", s.Odds[kind]))
	}
	for _, y := range s.Yields {
		delay := strconv.Itoa(y.Turns)
		if y.Pause > 0 {
			delay = strings.Replace(y.Pause.String(), "µ", "u", 1)
		}
		parts = append(parts, fmt.Sprint(strconv.FormatUint(uint64(y.Site), 36), ":", y.Offer, ":", delay))
	}
	return strings.Join(parts, ",")
}

// maxPause is far above the pause of any yield, and keeps the clock from overflowing.
const maxPause = time.Hour

// ParseShrunk is the inverse of [Shrunk.String].
func ParseShrunk(text string) (s Shrunk, err error) {
	malformed := errors.New("it must have the format of a printed replay command: copy the command again, or leave it out to replay the whole seed")
	parts := strings.Split(text, ",")
	if s.Schedule, err = strconv.ParseUint(parts[0], 10, 64); err != nil {
		return s, malformed
	}
	for _, part := range parts[1:] {
		fields := strings.Split(part, ":")
		if len(fields) < 2 || len(fields) > 3 {
			return s, malformed
		}
		n, err := strconv.Atoi(fields[1])
		if err != nil || n < 1 {
			return s, malformed
		}
		if len(fields) == 2 {
			s.Odds = s.Odds.With(Kind(fields[0]), n)
			continue
		}
		site, err := strconv.ParseUint(fields[0], 36, 32)
		y := Single{Site: uint32(site), Offer: n}
		if y.Turns, _ = strconv.Atoi(fields[2]); y.Turns == 0 {
			y.Pause, _ = time.ParseDuration(fields[2])
		}
		if err != nil || y.Turns <= 0 && y.Pause <= 0 || y.Pause > maxPause {
			return s, malformed
		}
		s.Yields = append(s.Yields, y)
	}
	return s, s.Odds.Validate()
}
