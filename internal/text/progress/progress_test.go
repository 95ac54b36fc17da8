package progress

import (
	"slices"
	"testing"
	"testing/synctest"
	"time"
)

func TestShow(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		lines := make(chan string, 100)
		say := func(line string) { lines <- line }
		after := func(d time.Duration, want ...string) {
			t.Helper()
			time.Sleep(d)
			synctest.Wait()
			var got []string
			for len(lines) > 0 {
				got = append(got, <-lines)
			}
			if !slices.Equal(got, want) {
				t.Errorf("got %q, want %q", got, want)
			}
		}
		ctx, stopFirst := Show(t.Context(), "building kv", say)
		_, stopPart := Show(ctx, "building a part of kv", say)
		after(time.Second)
		_, stopSecond := Show(t.Context(), "building kv", say)
		after(21*time.Second, "building kv: elapsed: 5s", "building kv: elapsed: 20s")
		stopPart()
		stopFirst()
		after(interval, "building kv: elapsed: 35s")
		stopSecond()
		after(time.Hour)
	})
}
