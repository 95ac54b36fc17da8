//go:build !linux

package inject

import "github.com/distkit/dist/internal/fault"

func groupSize(int) int64 { return fault.Unknown }
