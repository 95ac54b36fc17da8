package user

import (
	"testing"

	"github.com/distkit/dist/internal/session/deadlock/testdata/helper"
)

func TestX(t *testing.T) { helper.Later(t.Fail) }
