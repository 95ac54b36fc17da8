// Package call is the test's side of a call: it encodes the argument, sends it to one node or
// several, and combines their errors into one error that begins with the likeliest cause.
package call
