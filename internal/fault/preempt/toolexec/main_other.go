//go:build !unix

package main

import "log"

func main() { log.Fatal("dist: instrument: nodes are not processes on this system") }
