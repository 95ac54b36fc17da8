// Package harness starts searches without importing package dist.
package harness

import (
	"testing"

	"github.com/distkit/dist/explore"
)

func Search(t *testing.T) { explore.Run(t, func(*explore.T) {}) }

func RunSuite(t interface{ Fail() }) { Search(t.(*testing.T)) }
