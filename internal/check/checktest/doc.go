// Package checktest runs clients against simulated systems, to give tests and benchmarks histories whose
// verdict is known.
package checktest
