package diagnostics

import "testing"

func TestPrintable(t *testing.T) {
	for in, want := range map[string]string{
		"plain, ünd\tso\non":                          "plain, ünd\tso\non",
		"\x1b[2J\x1b[1;1Hcleared":                     "cleared",
		"\x1b[31mred\x1b[0m and \u009b1mbold":         "red and bold",
		"\x1b]0;title\x07a\x1b]8;;http://x\x1b\\link": "alink",
		"\x1bcreset\x1b(B\x0e":                        "reset",
		"bell\a, null\x00, back\b, delete\x7f":        "bell, null, back, delete",
		"\x1b[36mpassword\x1b[0m=hunter2":             "password=***",
		"cut\x1b[3":                                   "cut3",
		"no text: \xff\x9b2J":                         "no text: \ufffd\ufffd2J",
		"\x1b":                                        "",
	} {
		if got := Printable(in); got != want {
			t.Errorf("%q: %q, want %q", in, got, want)
		}
	}
}
