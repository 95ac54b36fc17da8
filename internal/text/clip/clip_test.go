package clip

import "testing"

func TestClip(t *testing.T) {
	for _, test := range []struct {
		text                 string
		n                    int
		prefix, bytes, width string
	}{
		{"", 1, "", "", ""},
		{"abc", 3, "abc", "abc", "abc"},
		{"abcd", 3, "abc", "abc…", "ab…"},
		{"aéé", 2, "a", "a…", "a…"},
		{"aéé", 3, "aé", "aé…", "aéé"},
		{"😀😀", 3, "", "…", "😀😀"},
		{"😀😀", 7, "😀", "😀…", "😀😀"},
		{"a\x80\x80\x80\x80\x80\x80", 5, "a\x80\x80\x80\x80", "a\x80\x80\x80\x80…", "a\x80\x80\x80…"},
	} {
		prefix, bytes, width := Prefix(test.text, test.n), Bytes(test.text, test.n), Width(test.text, test.n)
		if prefix != test.prefix || bytes != test.bytes || width != test.width {
			t.Errorf("%q at %d: got %q, %q and %q; want %q, %q and %q", test.text, test.n, prefix, bytes, width, test.prefix, test.bytes, test.width)
		}
	}
}
