package kernel

import (
	_ "embed" // for callNames

	"golang.org/x/sys/unix"
)

const machineName = "x86_64"

type linkCount = uint64

//go:embed calls_amd64.txt
var callNames string

// legacyCalls has the calls that newer architectures lack.
var legacyCalls = table{
	unix.SYS_DUP2: onDescriptor(dup2),
}
