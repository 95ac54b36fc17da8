// Package coverage decides where nodes and programs write their coverage data.
package coverage
