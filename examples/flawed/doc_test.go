// Package flawed checks that a test which could not have failed does not pass.
//
// Each subject in this package is a correct test of a correct system, of one of the kinds that dist has. TestFlaws runs it as it is,
// and then with one flaw at a time. A seed chooses the details, such as the fault and the number of keys.
package flawed

//go:generate go run github.com/distkit/dist/cmd/distgen
