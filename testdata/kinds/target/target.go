// Package target is a server that reports what faults look like from inside. A request is a line
// "COMMAND ARGUMENT", and its answer a line, too. A datagram is a note.
package target

import (
	"bufio"
	"crypto/rand"
	"errors"
	"fmt"
	"log"
	"net"
	"os"
	"os/signal"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"time"
)

type server struct {
	dir, version string
	incarnation  string
	notes        sync.Map

	mu   sync.Mutex
	peer net.Conn
	in   *bufio.Reader
	udp  net.PacketConn
}

// Main serves until it gets SIGTERM. The arguments are its address, its directory and its version.
func Main(args []string) {
	s := &server{dir: args[1], version: args[2], incarnation: rand.Text()}
	stop := make(chan os.Signal, 1)
	signal.Notify(stop, syscall.SIGTERM)
	var err error
	if s.udp, err = net.ListenPacket("udp4", args[0]); err != nil {
		log.Fatal(err)
	}
	l, err := net.Listen("tcp4", args[0])
	if err != nil {
		log.Fatal(err)
	}
	go s.receive()
	go func() {
		for {
			c, err := l.Accept()
			if err != nil {
				log.Fatal(err)
			}
			go s.serve(c)
		}
	}()
	<-stop
	s.write("stopped-"+s.incarnation, true)
}

func (s *server) receive() {
	for buf := make([]byte, 100); ; {
		if n, _, err := s.udp.ReadFrom(buf); err == nil {
			s.notes.Store(string(buf[:n]), true)
		}
	}
}

func (s *server) serve(c net.Conn) {
	defer c.Close()
	for in := bufio.NewScanner(c); in.Scan(); {
		command, arg, _ := strings.Cut(in.Text(), " ")
		answer := s.do(command, arg)
		if errno := syscall.Errno(0); answer == nil {
			answer = "ok"
		} else if err, ok := answer.(error); ok && errors.As(err, &errno) {
			answer = errno
		}
		fmt.Fprintln(c, answer)
	}
}

func (s *server) do(command, arg string) any {
	switch command {
	case "incarnation":
		return s.incarnation
	case "now":
		return time.Now().Format(time.RFC3339Nano)
	case "version":
		return s.version
	case "failpoint":
		// gofail: var answer string
		// return answer
		return nil
	case "note":
		s.notes.Store(arg, true)
		return nil
	case "has":
		_, ok := s.notes.Load(arg)
		return ok
	case "write", "sync":
		return s.write(arg, command == "sync")
	case "read":
		_, err := os.ReadFile(filepath.Join(s.dir, arg))
		return err
	case "show":
		data, _ := os.ReadFile(filepath.Join(s.dir, arg))
		return string(data)
	case "probe":
		return probe(arg)
	case "time":
		begin := time.Now()
		command, arg, _ = strings.Cut(arg, " ")
		if err := s.do(command, arg); err != nil {
			return err
		}
		return time.Since(begin)
	}
	return s.talk(command, arg)
}

// probe answers whether a dial succeeds before its timeout. The argument is "TIMEOUT ADDRESS".
func probe(arg string) any {
	text, addr, _ := strings.Cut(arg, " ")
	timeout, err := time.ParseDuration(text)
	if err != nil {
		return err
	}
	c, err := net.DialTimeout("tcp", addr, timeout)
	if e, ok := errors.AsType[net.Error](err); ok && e.Timeout() {
		return false
	}
	if err != nil {
		return err
	}
	c.Close()
	return true
}

// talk does the commands that concern the one connection to a peer.
func (s *server) talk(command, arg string) (err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	switch command {
	case "dial":
		s.peer, err = net.Dial("tcp", arg)
		s.in = bufio.NewReader(s.peer)
	case "post":
		_, err = s.udp.WriteTo([]byte(arg), net.UDPAddrFromAddrPort(s.peer.RemoteAddr().(*net.TCPAddr).AddrPort()))
	case "send", "exchange":
		if _, err = fmt.Fprintln(s.peer, "note", arg); err != nil || command == "send" {
			return err
		}
		fallthrough
	case "receive":
		_, err = s.in.ReadString('\n')
	default:
		err = errors.New("unknown command")
	}
	return err
}

func (s *server) write(name string, sync bool) error {
	f, err := os.Create(filepath.Join(s.dir, name))
	if err != nil {
		return err
	}
	defer f.Close()
	if _, err = f.WriteString(name); err == nil && sync {
		err = f.Sync()
	}
	return err
}
