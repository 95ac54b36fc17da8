// Package ring is the trial with which bench measures how the cost of a simulation grows with its nodes.
package ring
