// Package functions is the table of functions that nodes can run. The test and its nodes are the
// same binary, so init functions fill the same table on both sides.
package functions
