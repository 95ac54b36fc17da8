// Server writes its mode to a file, and listens. It takes either an operand or the subcommand serve.
package main

import (
	"flag"
	"log"
	"net/http"
	"os"
)

func main() {
	global := flag.NewFlagSet("server", flag.ExitOnError)
	addr, mode := global.String("addr", "", "where to listen"), global.String("mode", "primary", "what to be")
	global.Parse(os.Args[1:])
	if global.Arg(0) == "serve" {
		serve := flag.NewFlagSet("serve", flag.ExitOnError)
		mode = serve.String("role", "primary", "what to be")
		serve.Parse(global.Args()[1:])
	}
	if err := os.WriteFile("mode", []byte(*mode), 0o666); err != nil {
		log.Fatal(err)
	}
	log.Fatal(http.ListenAndServe(*addr, nil))
}
