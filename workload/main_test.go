package workload_test

import "github.com/distkit/dist/internal/testenv"

func init() { testenv.SetParallel(4) } // clients mostly wait for their timeouts
