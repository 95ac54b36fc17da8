package procstat

import (
	"os"
	"slices"
	"testing"
)

func TestForwarders(t *testing.T) {
	if s, ok := Of(os.Getpid()); !ok || s.PPID != os.Getppid() || s.Zombie() {
		t.Errorf("Of(this process) = %+v, %v", s, ok)
	}
	if pids, err := PIDs(); err != nil || !slices.Contains(pids, os.Getpid()) {
		t.Errorf("PIDs() = %v, %v; want this process among them", pids, err)
	}
	if s, ok := Parse("7 (a) Z 1 2"); !ok || s != (Stat{Comm: "a", State: "Z", PPID: 1, PGRP: 2}) {
		t.Errorf("Parse = %+v, %v", s, ok)
	}
}
