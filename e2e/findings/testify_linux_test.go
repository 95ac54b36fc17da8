package findings

import (
	"strings"
	"testing"
)

// noError prints what testify's require.NoError does. This module does not depend on testify, so only the long
// form of TestMarkHidesOnlyItsBug has the real one.
func noError(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		text := strings.ReplaceAll("Received unexpected error:\n"+err.Error(), "\n", "\n\t            \t")
		t.Errorf("\n%s", "\tError Trace:\t/src/a_test.go:1\n\tError:      \t"+text+"\n\tTest:       \t"+t.Name()+"\n")
		t.FailNow()
	}
}
