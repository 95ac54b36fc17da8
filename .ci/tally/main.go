// Command tally keeps .ci/run and .ci/nightly from passing off a skip as a pass.
//
//	tally COMMAND test [ARGUMENT...]    run go test, or a command that passes its arguments to go, and record the tests that it skips
//	tally -report [-strict] LIST        print what was skipped; with -strict, fail if LIST does not expect all of it
//
// The record is the file $TALLY_FILE, to which scripts may append too. Each line has three fields, separated by tabs: the step,
// which tally takes from $TALLY_STEP, the test, if any, and the message.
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
	reports := flag.Bool("report", false, "print what was skipped")
	strict := flag.Bool("strict", false, "fail if a skip is not expected")
	flag.Parse()
	record, err := os.OpenFile(os.Getenv("TALLY_FILE"), os.O_RDWR|os.O_APPEND|os.O_CREATE, 0o600)
	if err != nil {
		log.Fatalf("open $TALLY_FILE: %v", err)
	}
	if *reports {
		err = report(os.Stdout, record, flag.Arg(0), *strict)
	} else {
		err = run(flag.Args(), record)
	}
	if exit, ok := errors.AsType[*exec.ExitError](err); ok {
		os.Exit(max(exit.ExitCode(), 1))
	}
	if err != nil {
		log.Fatal(err)
	}
}

func run(argv []string, record *os.File) error {
	at := slices.Index(argv, "test") + 1
	if at == 0 {
		return fmt.Errorf("%q does not run go test", argv)
	}
	if at+1 < len(argv) && argv[at] == "-C" { // which has to be the first flag
		at += 2
	}
	argv = slices.Insert(argv, at, "-json")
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
	skips, err := follow(os.Stdout, events, slices.Contains(argv, "-v"))
	for _, s := range skips {
		_, writeErr := fmt.Fprintf(record, "%s\t%s\t%s\n", os.Getenv("TALLY_STEP"), s.test, s.message)
		err = errors.Join(err, writeErr)
	}
	return errors.Join(err, cmd.Wait())
}
