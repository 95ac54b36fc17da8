// Package explore is a stub of the real package.
package explore

import "testing"

type T struct{ testing.TB }

func Run(t testing.TB, body func(*T)) {}

func Crashes(t testing.TB, n, fill, verify any) {}
