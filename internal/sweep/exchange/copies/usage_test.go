package copies

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/distkit/dist/internal/fault"
)

// visitsOf plays some runs, each with an id of its own. A word is a request to a member, as "@1", or traffic through a copy's proxy
// to a server: "0a>" is a request from copy 0 to server a, and "0a<" a reply. A final "!" says that it has the id.
func visitsOf(runs ...string) []visit {
	var u usage
	u.start()
	for i, run := range runs {
		id := fmt.Sprint("id", i)
		for word := range strings.FieldsSeq(run) {
			if member, err := strconv.Atoi(strings.TrimPrefix(word, "@")); err == nil {
				u.beginVisit(member, id)
				continue
			}
			d, text := fault.Requests, "text"
			if word[2] == '<' {
				d = fault.Replies
			}
			if strings.HasSuffix(word, "!") {
				text = id
			}
			u.note(line{int(word[0] - '0'), int(word[1])}, d, []byte(text))
		}
		u.endVisit()
	}
	return u.stop()
}

func TestSharedLines(t *testing.T) {
	twice := func(run string) []string { return []string{run, run} }
	for name, test := range map[string]struct {
		runs    []string
		want    string
		ownLine bool // of member 1
	}{
		"replicas":                       {twice("@1 1a>! 1a<"), "", true},
		"one client":                     {twice("@1 0a>! 0a<!"), "0a", false},
		"one client, without the id":     {twice("@1 2a> 2a<"), "2a", false},
		"one client of two":              {twice("@1 2a>! 2a<! 1b>! 1b<"), "2a", true},
		"two clients of one server":      {twice("@1 1a>! 1a< 2a>! 2a<"), "2a", true},
		"a reply names the id":           {twice("@1 2a>! 2a<! 2b>! 2b<"), "2a 2b", false},
		"one client beside own pollers":  {twice("@1 1a> 1a< 2a>! 2a<"), "2a", false},
		"a worker":                       {twice("@1 1a>! 1a< 2a<! 2b>! 2b<"), "", true},
		"workers with an encoded job":    {[]string{"@1 2b>! 2b<", "@1 0b>! 0b<", "@1 2b>! 2b<"}, "", false},
		"pollers":                        {[]string{"@1 2a> 2a<", "@1 2a> 2a<", "@1 1a> 1a<"}, "", true},
		"one poll":                       {[]string{"@1 2a> 2a<", "@1"}, "", false},
		"the check closes a statement":   {twice("@1 2a> 1b>! 1b<"), "", true},
		"the first request is not ended": {twice("@0 0a>! 0a< @1 0a>! 1a>! 0a< 1a<"), "", true},
	} {
		visits := visitsOf(test.runs...)
		shared := sharedLines(visits)
		var got []string
		for l := range maps.Keys(shared) {
			got = append(got, fmt.Sprintf("%d%c", l.proxy, l.server))
		}
		if slices.Sort(got); strings.Join(got, " ") != test.want {
			t.Errorf("%s: %q are shared, want %q", name, got, test.want)
		}
		if got := hasOwnLine(visits, 1, shared); got != test.ownLine {
			t.Errorf("%s: the member has a line of its own: %v", name, got)
		}
		if test.want != "" && !mayShare(visits[:1]) {
			t.Errorf("%s: the first run gives no reason to look further", name)
		}
	}
	if mayShare(visitsOf("@1 1a>! 1a< 0a> 0a<")) {
		t.Error("a poller beside a request is a reason to look further")
	}
}
