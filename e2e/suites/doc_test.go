// Package suites tests distkit simulate, on a module that does not use dist.
package suites
