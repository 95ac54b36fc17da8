package transcript

import "testing"

func TestLongestRunningTest(t *testing.T) {
	var r Running
	for _, step := range []struct{ action, pkg, test, want string }{
		{"run", "a", "TestParallel", "TestParallel"},
		{"pause", "a", "TestParallel", ""},
		{"run", "a", "TestSerial", "TestSerial"},
		{"run", "b", "TestOther", "TestSerial"},
		{"output", "a", "TestSerial", "TestSerial"},
		{"pass", "a", "TestSerial", "TestOther"},
		{"cont", "a", "TestParallel", "TestOther"},
		{"fail", "b", "", "TestParallel"}, // its binary has crashed
	} {
		r.add(Event{Action: step.action, Package: step.pkg, Test: step.test})
		if _, got, _ := r.Longest(); got != step.want {
			t.Fatalf("after %+v, got %q", step, got)
		}
	}
}
