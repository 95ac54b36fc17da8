package expect

import "testing"

type recorder struct {
	testing.TB
	failed bool
}

func (r *recorder) Errorf(string, ...any) { r.failed = true }
func (r *recorder) Failed() bool          { return r.failed }

func TestAnomaly(t *testing.T) {
	const invalid = "workload: invalid (append, serializable): "
	for _, tt := range []struct {
		failure string // of the second try; the others are valid
		passes  bool
		tries   int
	}{
		{invalid + "G1c", true, 2},
		{invalid + "G1c (3 found)\n  a cycle", true, 2},
		{invalid + "G0\nalso found: G1a (2 found), G1c, G2-item", true, 2},
		{"", false, 3},
		{invalid + "G0\n  not G1c", false, 2},
		{invalid + "G1c-realtime", false, 2},
		{invalid + "G1c\nliveness: no client completed a write", false, 2},
		{"workload: append: not checked: G1c", false, 2},
	} {
		r, tries := &recorder{TB: t}, 0
		Anomaly(r, "G1c", 3, func(t testing.TB) {
			if tries++; tries == 2 && tt.failure != "" {
				t.Errorf("%s", tt.failure)
			}
		})
		if r.failed == tt.passes || tries != tt.tries {
			t.Errorf("%q: passed %t after %d tries; want %t after %d", tt.failure, !r.failed, tries, tt.passes, tt.tries)
		}
	}
}
