package programs

import (
	"fmt"
	"log"
	"os"
	"sync"
)

// These do what releases of Antithesis' SDK before v0.8.0 do, which this module must not depend on.
var (
	output = sync.OnceValue(func() *os.File {
		f, err := os.Create(os.Getenv("ANTITHESIS_SDK_LOCAL_OUTPUT"))
		if err != nil {
			log.Fatal(err)
		}
		return f
	})
	emitted sync.Map
)

// Break breaks an assertion, which a process reports only once.
func Break(message string) {
	if _, again := emitted.Swap(message, true); !again {
		fmt.Fprintf(output(), `{"antithesis_assert":{"assert_type":"always","display_type":"Always","hit":true,"message":%q,"location":{"file":"a.go","begin_line":7}}}`+"\n", message)
	}
}
