package explore_test

import (
	"strings"
	"testing"

	"github.com/distkit/dist/explore"
)

// The path has a random name here. examples/ownserver does the same with schemas and tables.
func TestInProcessReplaysUnderAnotherName(t *testing.T) {
	url := startTallies(t)
	for name, sweep := range map[string]func(testing.TB, explore.Service[*tallyClient]){
		"Interleavings": func(t testing.TB, s explore.Service[*tallyClient]) {
			s.Interleavings(t, getAndPut, getAndPut, tallyIs(2))
		},
		"Exchanges": func(t testing.TB, s explore.Service[*tallyClient]) {
			s.Exchanges(t, addOne, tallyIs(1), explore.Only("lost-reply"))
		},
	} {
		t.Run(name, func(t *testing.T) {
			r := transcribe(t)
			sweep(r, tallyService(t, url+"/test_kkfmimre"))
			t.Setenv("DIST_EXCHANGE", r.want(true, `replay: DIST_EXCHANGE=(\S+)`)[1])
			t.Run("replay", func(t *testing.T) {
				r := transcribe(t)
				sweep(r, tallyService(t, url+"/test_qwzhbd"))
				r.want(true, `(?s)replaying the command at the same position: (PUT|POST) /test_qwzhbd/<id>.*, 1 failed.*the tally is`)
				if n := strings.Count(r.log.String(), "at the same position"); n != 1 {
					t.Errorf("the note is given %d times", n)
				}
			})
		})
	}
}
