// Command portable plays the test process, its nodes and their children for
// portable_linux_test.go. Its first argument is the role.
package main

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"log"
	"os"
	"os/exec"
	"os/signal"
	"strings"
	"syscall"
	"time"

	"github.com/distkit/dist/internal/cluster/engine"
	"github.com/distkit/dist/internal/cluster/engine/process"
	"github.com/distkit/dist/internal/cluster/wire"
)

var (
	ctx  = context.Background()
	self = must(os.Executable())
)

func must[T any](v T, err error) T {
	check(err)
	return v
}

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

func main() {
	if c := process.Inherited(); c != nil {
		c.Serve(func(context.Context, string, []byte) ([]byte, error) { return []byte(family()), nil }, func(*wire.Conn) {})
		c.Abandoned()
	}
	switch role, args := os.Args[1], os.Args[2:]; role {
	case "test":
		test(args[0], args[1:])
	case "starts":
		starts()
	case "run":
		run(args[0], args[1], args[2:])
		return
	case "clean":
		for _, l := range must(process.Leftovers()) {
			fmt.Println(strings.Join(l.Processes, "\n"))
			l.Remove()
		}
		return
	case "stubborn program":
		signal.Ignore(syscall.SIGHUP)
		fallthrough
	case "program":
		fmt.Println(os.Getpid(), family())
	case "parent":
		signal.Ignore(syscall.SIGHUP)
		fmt.Println(os.Getpid(), spawn("leaf", false))
	case "leaf":
		signal.Ignore(syscall.SIGHUP)
		fmt.Println(os.Getpid())
	}
	time.Sleep(10 * time.Minute)
}

// family starts a child and a grandchild in this process group, and two more in a
// session of their own. It returns their ids.
func family() string { return spawn("parent", false) + " " + spawn("parent", true) }

func spawn(role string, session bool) (pids string) {
	cmd := exec.Command(self, role)
	cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: session}
	out := must(cmd.StdoutPipe())
	check(cmd.Start())
	return strings.TrimSpace(must(bufio.NewReader(out).ReadString('\n')))
}

// test starts a node with a family, prints the ids of all five, and then takes a step for
// each line of its input.
func test(kind string, steps []string) {
	e := process.New()
	var n engine.Node
	if kind == "node" {
		n = must(e.Start(ctx, engine.Spec{Env: os.Environ()}))
		fmt.Println(n.PID(), string(must(n.Conn().Call(ctx, "family", nil))))
	} else {
		n = must(e.Run(ctx, engine.Command{Path: self, Args: []string{kind}, Env: os.Environ()}))
		for len(must(os.ReadFile(n.LogFile()))) == 0 {
			time.Sleep(5 * time.Millisecond)
		}
		os.Stdout.Write(must(os.ReadFile(n.LogFile())))
	}
	in := bufio.NewScanner(os.Stdin)
	for _, step := range steps {
		in.Scan()
		check(map[string]func() error{"pause": n.Pause, "resume": n.Resume, "kill": n.Kill, "close": e.Close}[step]())
		fmt.Println(step)
	}
}

// starts starts programs, several at a time, and prints a line for each.
func starts() {
	e := process.New()
	for range 4 {
		go func() {
			for range 10 {
				n := must(e.Run(ctx, engine.Command{Path: must(exec.LookPath("sleep")), Args: []string{"600"}, Env: os.Environ()}))
				fmt.Println(n.PID())
			}
		}()
	}
}

// run prints the output of a program, or why it cannot start.
func run(dir, path string, args []string) {
	e := process.New()
	defer e.Close()
	n, err := e.Run(ctx, engine.Command{Path: path, Dir: dir, Args: args, Env: []string{"a.b=\xff"}})
	if failure, ok := errors.AsType[*engine.Error](err); ok {
		fmt.Println(failure.Failure.Err)
		return
	}
	<-n.Done()
	os.Stdout.Write(must(os.ReadFile(n.LogFile())))
}
