package e2e

// API is the test binary of package dist.
//
// Deprecated: Use Tests(".").
var API = Tests(".")
