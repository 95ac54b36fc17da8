package load

import (
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/distkit/dist/internal/sys/procfs"
)

func TestThrottling(t *testing.T) {
	for _, test := range []struct {
		name  string
		v1    bool
		files map[string]string
		want  time.Duration
	}{
		{"no quota", false, nil, 0},
		{"one processor", false, map[string]string{"cpu.stat": "nr_throttled 1\nthrottled_usec 50000\n"}, 50 * time.Millisecond},
		{"16 processors", false, map[string]string{"cpu.stat": "nr_throttled 1\nthrottled_usec 800000\n"}, 100 * time.Millisecond},
		{"a long period", false, map[string]string{"cpu.stat": "nr_throttled 2\nthrottled_usec 800000\n", "cpu.max": "1000 250000\n"}, 500 * time.Millisecond},
		{"version 1", true, map[string]string{"cpu.stat": "nr_throttled 1\nthrottled_time 200000000\n", "cpu.cfs_period_us": "250000\n"}, 200 * time.Millisecond},
	} {
		dir := t.TempDir()
		for name, text := range test.files {
			if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600); err != nil {
				t.Fatal(err)
			}
		}
		now := reading{quotas: map[string]throttling{dir: readThrottling(procfs.Cgroup{Dir: dir, V1: test.v1})}}
		if got := now.throttledSince(reading{}); got != test.want {
			t.Errorf("%s: throttled for %v, want %v", test.name, got, test.want)
		}
	}
}
