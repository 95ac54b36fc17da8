// Command tally runs go test for a step of .ci/steps.toml, so that no skip is taken for a pass.
//
//	tally [-cached] COMMAND test [ARGUMENT...]
//
// COMMAND is go, or passes its arguments to go. tally appends a line to the file $TALLY_FILE for each skipped test: the test, a tab,
// and its message. If go test succeeds although no test passes, it appends a line without a test, and the step counts as skipped.
//
// Without -cached it adds -count=1, since Go's test cache does not see the servers and tools that are installed,
// and -vet=off, since the linters are steps of their own.
package main

import (
	"errors"
	"flag"
	"fmt"
	"log"
	"os"
	"os/exec"
	"os/signal"
	"slices"
	"syscall"
)

func main() {
	log.SetFlags(0)
	log.SetPrefix("tally: ")
	cached := flag.Bool("cached", false, "leave caching and vetting to go test")
	flag.Parse()
	record, err := os.OpenFile(os.Getenv("TALLY_FILE"), os.O_WRONLY|os.O_APPEND|os.O_CREATE, 0o600)
	if err != nil {
		log.Fatalf("open $TALLY_FILE: %v", err)
	}
	flags := []string{"-json", "-count=1", "-vet=off"}
	if *cached {
		flags = []string{"-json"}
	}
	err = run(flag.Args(), flags, record)
	if exit, ok := errors.AsType[*exec.ExitError](err); ok {
		os.Exit(max(exit.ExitCode(), 1))
	}
	if err != nil {
		log.Fatal(err)
	}
}

// run runs argv with more flags for go test. They come first, so that those in argv override them.
func run(argv, flags []string, record *os.File) error {
	at := slices.Index(argv, "test") + 1
	if at == 0 {
		return fmt.Errorf("%q does not run go test", argv)
	}
	if at+1 < len(argv) && argv[at] == "-C" { // which has to be the first flag
		at += 2
	}
	argv = slices.Insert(argv, at, flags...)
	cmd := exec.Command(argv[0], argv[1:]...)
	cmd.Stderr = os.Stderr
	events, err := cmd.StdoutPipe()
	if err != nil {
		return err
	}
	// A signal reaches the whole process group. Stay to print how the tests have ended.
	signal.Notify(make(chan os.Signal, 1), os.Interrupt, syscall.SIGTERM)
	if err := cmd.Start(); err != nil {
		return err
	}
	skips, passed, err := follow(os.Stdout, events, slices.Contains(argv, "-v"))
	if err = errors.Join(err, cmd.Wait()); err == nil && !passed {
		skips = append(skips, skip{message: "go test has passed no test"})
	}
	for _, s := range skips {
		_, writeErr := fmt.Fprintf(record, "%s\t%s\n", s.test, s.message)
		err = errors.Join(err, writeErr)
	}
	return err
}
