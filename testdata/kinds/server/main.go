// Server runs package target as a program.
package main

import (
	"os"

	"github.com/distkit/dist/testdata/kinds/target"
)

func main() { target.Main(os.Args[1:]) }
