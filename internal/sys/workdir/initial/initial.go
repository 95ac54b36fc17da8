// Package initial records the working directory before any init function can change it.
//
// It must import only syscall. Of the packages whose imports are initialized, Go initializes the one whose path sorts first,
// so this one runs before package os, and thus before every caller of os.Chdir.
package initial

import "syscall"

// Dir is the directory in which the process started, without symbolic links; "" if it is unknown.
var Dir, _ = syscall.Getwd()

// PWD is the value that the variable had then.
var PWD, _ = syscall.Getenv("PWD")
