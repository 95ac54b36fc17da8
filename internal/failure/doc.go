// Package failure has no code. The packages below it turn the evidence of a run into data:
//
//	stack, crashlog, source   parse stack traces and the logs of crashed processes, and read the sources they name
//	catch                     guards users' code, and reports whether it returned, panicked or exited its goroutine
//	exit                      whether the exit of a node fails a test
//	blame                     whether a diagnosis counts against the system under test
//	finding                   what a failure means, and the identity that distinguishes it from others
//	excuse                    the table of everything that dist forgives
//	evidence                  the kinds of gap: what a run has to exercise, and what follows if it does not
//	ddmin                     reduces the input of a failure by delta debugging
//	unattended                marks calls whose errors the test never sees
//	events, artifacts         the files that a run leaves for people to read
//	traffic                   the file of a run's messages
//
// [github.com/distkit/dist/runtime/diagnostics] belongs to the same layer.
package failure
