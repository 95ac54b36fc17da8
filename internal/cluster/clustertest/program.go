//go:build unix

package clustertest

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"net"
	"net/textproto"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"runtime"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/distkit/dist/internal/cluster/lease"
	"github.com/distkit/dist/internal/config"
)

// settleTime is how long a pool waits for reused nodes to become healthy.
const settleTime = 5 * time.Second

// Program is this binary as a small server, see runProgram.
func Program() *config.Program {
	self, err := os.Executable()
	if err != nil {
		panic(err)
	}
	env := map[string]string{EnvRole: "program"}
	if dir := os.Getenv("GOCOVERDIR"); dir != "" { // a Client drops it, and then the program logs a warning
		env["GOCOVERDIR"] = dir
	}
	return &config.Program{
		Name: "kv", Command: []string{self}, Env: env, Ports: []string{"main"},
		Args:  []string{`{{.Listen "main"}}`, `{{.Dir}}`},
		Ready: config.Ready{TCP: "main"}, Stop: config.Stop{Signal: "SIGTERM"}, Reset: config.Reset{Mode: "restart"},
	}
}

// plain listens without SO_REUSEADDR, as the plain servers of Python and Perl do.
var plain = net.ListenConfig{Control: func(_, _ string, c syscall.RawConn) (err error) {
	if runtime.GOOS == "linux" {
		c.Control(func(fd uintptr) { err = syscall.SetsockoptInt(int(fd), syscall.SOL_SOCKET, syscall.SO_REUSEADDR, 0) })
	}
	return err
}}

// runProgram is what nodes run. It keeps one value in a file, and does what it
// is told to, one command a connection.
func runProgram(addr, dir string) {
	// One node is broken, and the others wait for it.
	if b, err := os.ReadFile(os.Getenv("DIST_TEST_BROKEN")); err == nil {
		if string(b) == filepath.Base(dir) {
			fmt.Println("broken on purpose")
			os.Exit(3)
		}
		time.Sleep(time.Hour)
	}
	terms := make(chan os.Signal, 1)
	signal.Notify(terms, syscall.SIGTERM)
	onStop := make(chan func(), 1)
	go func() {
		<-terms
		if len(onStop) > 0 {
			(<-onStop)()
		}
		for until := os.Getenv("DIST_TEST_LINGER"); until != ""; time.Sleep(2 * time.Millisecond) {
			if _, err := os.Stat(until); err == nil {
				break
			}
		}
		os.Exit(0)
	}()
	if d, err := time.ParseDuration(os.Getenv("DIST_TEST_SLOW")); err == nil {
		time.Sleep(d)
	}
	data := filepath.Join(dir, "data")
	if b, err := os.ReadFile(data); err == nil && string(b) == "slow to load" {
		time.Sleep(settleTime + settleTime/10)
	}
	if b, err := os.ReadFile(data); err == nil && string(b) == "of another version" {
		time.Sleep(time.Hour)
	}
	if addr := os.Getenv("GOFAIL_HTTP"); addr != "" {
		go serveFailpoints(addr)
	}
	fmt.Println("listening on", addr) // before it is ready, and may be killed
	l, err := plain.Listen(context.Background(), "tcp", addr)
	if err != nil {
		fmt.Println(err)
		os.Exit(1)
	}
	for {
		c, err := l.Accept()
		if err != nil { // deaf
			time.Sleep(time.Hour)
		}
		go func() {
			defer c.Close()
			line, err := bufio.NewReader(c).ReadString('\n')
			if err != nil {
				return
			}
			what, arg, _ := strings.Cut(strings.TrimSpace(line), " ")
			switch what {
			case "get":
				b, _ := os.ReadFile(data)
				c.Write(b)
			case "put":
				if err := os.WriteFile(data, []byte(arg), 0o600); err != nil {
					fmt.Fprint(c, err)
				}
			case "version":
				fmt.Fprint(c, os.Getenv("DIST_TEST_VERSION"))
			case "pid":
				fmt.Fprint(c, os.Getpid())
			case "exit":
				code, _ := strconv.Atoi(arg)
				os.Exit(code)
			case "now":
				fmt.Fprint(c, time.Now().Format(time.RFC3339))
			case "panic-at-stop":
				onStop <- func() { panic("at stop") }
			case "hang-at-stop":
				onStop <- func() { l.Close(); time.Sleep(time.Hour) }
			case "deaf":
				l.Close()
			case "stray": // leaves the process group
				cmd := exec.Command(os.Args[0])
				cmd.Env = append(os.Environ(), EnvRole+"=sleeper")
				cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true}
				cmd.Start()
				fmt.Fprint(c, cmd.Process.Pid)
			}
		}()
	}
}

// serveFailpoints answers as gofail would for a program with one failpoint, which has had 7 hits.
func serveFailpoints(addr string) {
	l, err := net.Listen("tcp", addr)
	if err != nil {
		panic(err)
	}
	for {
		c, err := l.Accept()
		if err != nil {
			panic(err)
		}
		r := textproto.NewReader(bufio.NewReader(c))
		request, _ := r.ReadLine()
		header, _ := r.ReadMIMEHeader()
		length, _ := strconv.Atoi(header.Get("Content-Length"))
		if terms, _ := r.R.Peek(length); strings.Contains(string(terms), "panic") {
			panic("failpoint panic: {beforeSave}")
		}
		answer := "7"
		if strings.HasPrefix(request, "GET / ") {
			answer = "beforeSave=\n"
		}
		fmt.Fprint(c, "HTTP/1.0 200 OK\r\n\r\n", answer)
		c.Close()
	}
}

// Talk tells a node what to do and returns what it says.
func Talk(n lease.NodeInfo, command string) (string, error) {
	c, err := net.DialTimeout("tcp", n.Addr["main"], 30*time.Second)
	if err != nil {
		return "", err
	}
	defer c.Close()
	c.SetDeadline(time.Now().Add(30 * time.Second))
	if _, err := fmt.Fprintln(c, command); err != nil {
		return "", err
	}
	b, err := io.ReadAll(c)
	return string(b), err
}

// MustTalk is like [Talk], but an error fails the test.
func MustTalk(t *testing.T, n lease.NodeInfo, command string) string {
	t.Helper()
	s, err := Talk(n, command)
	if err != nil {
		t.Errorf("%s to %s: %v", command, n.Name, err)
	}
	return s
}
