// Server runs until it is killed.
package main

import (
	"fmt"
	"time"

	"github.com/distkit/dist/testdata/wordless"
)

func main() {
	fmt.Println("ready in a", wordless.Where("program")) // covered
	time.Sleep(time.Hour)
}
