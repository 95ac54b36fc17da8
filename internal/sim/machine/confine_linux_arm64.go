package machine

var legacyEscapes []uint32
