//go:build unix && !linux

package main

var futex kind // not available on this platform
