//go:build unix && !linux

package process

import (
	"errors"
	"os"

	"github.com/distkit/dist/internal/cluster/wire"
)

// newMemory returns no memory: on this system a control channel is only a socket.
func newMemory() (*os.File, wire.Memory) { return nil, wire.Memory{} }

func inheritMemory() (wire.Memory, error) {
	return wire.Memory{}, errors.New("this system does not support shared memory for a control channel")
}
