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

func eventuallyWithT(t testing.TB, _, _ bool) { t.Skip("only the long form has testify") }

// realTestify takes the place of this file in the long form.
const realTestify = `package findings

import (
	"testing"

	check "github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

var noError = require.NoError

func eventuallyWithT(t testing.TB, first, second bool) {
	require.EventuallyWithT(t, func(c *check.CollectT) {
		check.True(c, first)
		check.True(c, second)
	}, 10*patience, patience)
}
`
