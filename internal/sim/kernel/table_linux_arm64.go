package kernel

import _ "embed" // for callNames

const machineName = "aarch64"

type linkCount = uint32

//go:embed calls_arm64.txt
var callNames string

var legacyCalls table
