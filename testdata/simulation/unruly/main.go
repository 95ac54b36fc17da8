// Unruly does not compile with sites, because it declares the name under which the instrumenter imports its hook.
package main

import (
	"fmt"
	"time"
)

const _dist_hook = "ready"

func main() {
	fmt.Println(_dist_hook)
	<-time.After(time.Hour)
}
