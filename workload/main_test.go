package workload_test

import (
	sysload "github.com/distkit/dist/internal/sys/load"
	"github.com/distkit/dist/internal/testenv"
)

func init() {
	testenv.SetParallel(8) // clients mostly wait for their timeouts
	sysload.Assumed = sysload.Calm
}
