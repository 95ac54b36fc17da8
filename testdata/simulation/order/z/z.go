// Package z has a site, but nothing to initialize.
package z

// Order has the names of the packages that have been initialized.
var Order string

// Note appends to Order.
func Note(name string) {
	close(make(chan int))
	Order += name
}
