//dist:nodes=5 // want `the package already has a dist directive, in a_test.go`
package defaults
