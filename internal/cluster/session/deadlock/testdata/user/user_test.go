package user

import (
	"testing"

	"example.com/go-cron/v3"
	"github.com/distkit/dist/internal/cluster/session/deadlock/testdata/helper"
	"github.com/stretchr/testify/require"
)

// TestX follows the imports, but this require is not "one of them".
func TestX(t *testing.T) { helper.Later(t.Fail) }

func TestCron(t *testing.T) { cron.Once(t.Fail) }

func TestRequire(t *testing.T) { go require.True(t, true) }
