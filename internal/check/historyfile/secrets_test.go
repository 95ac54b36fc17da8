package historyfile

import (
	"strings"
	"testing"

	"github.com/distkit/dist/internal/check/oplog"
)

func TestErrorsAreMasked(t *testing.T) {
	const text = "dial db://app:hunter@db"
	l := &oplog.Log{Ops: []oplog.Op{{Error: text}}}
	if file := string(Encode(l, nil, "").Data); !strings.Contains(file, "app:***@db") || l.Ops[0].Error != text {
		t.Errorf("the error is now %q, and the file has %s", l.Ops[0].Error, file)
	}
}
