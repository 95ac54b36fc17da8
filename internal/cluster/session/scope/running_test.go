package scope

import "testing"

func TestRunningTest(t *testing.T) {
	t.Run("subtest", func(t *testing.T) {
		if RunningTest() != t {
			t.Error("RunningTest does not return the subtest")
		}
	})
	other := make(chan *testing.T)
	go func() { other <- RunningTest() }()
	if RunningTest() != t || <-other != nil {
		t.Error("RunningTest does not return the test on its own goroutine, and nil on another")
	}
}
