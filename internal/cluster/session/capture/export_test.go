package capture

// GoVersion lets a test pretend to run under another release of Go.
var GoVersion = &goVersion
