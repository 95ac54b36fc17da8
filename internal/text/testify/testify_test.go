package testify

import "testing"

func TestPlainly(t *testing.T) {
	for _, test := range []struct{ text, want string }{
		{"order-5 = v19;\nwant v26", "order-5 = v19;\nwant v26"},
		{"\n\tError Trace:\t/src/x_test.go:12\n\t            \t\t\t\t/src/y_test.go:7\n\tError:      \tNot equal: \n\t            \texpected: \"v\"\n\t            \tactual  : \"w\"\n" +
			"\t            \t\n\t            \tDiff:\n\t            \t--- Expected\n\t            \t+++ Actual\n\tTest:       \tTestX\n\tMessages:   \tkey-3 is lost\n",
			`key-3 is lost: Not equal: expected: "v", actual: "w"`},
		{"\n\tError Trace:\t/src/x_test.go:12\n\tError:      \tShould be true\n\tTest:       \tTestX\n", "Should be true"},
		{"Error Trace: and nothing else", "Error Trace: and nothing else"},
	} {
		if got := Plain(test.text); got != test.want {
			t.Errorf("got  %q\nwant %q", got, test.want)
		}
	}
}
