package search

import (
	"context"
	"encoding/binary"
	"fmt"
	"io"
	"net"
	"net/url"
	"strings"
	"testing"

	"github.com/distkit/dist/explore"
)

// This file speaks just enough of PostgreSQL's protocol for dist to label statements, because a
// replay command identifies an exchange by its label.

// frame returns a message. The first one of a connection has no kind.
func frame(kind, body string) string {
	return string(binary.BigEndian.AppendUint32([]byte(kind), uint32(4+len(body)))) + body
}

// readFrame returns the body of a message whose kind has so many bytes.
func readFrame(r io.Reader, kindSize int) (string, error) {
	head := make([]byte, kindSize+4)
	if _, err := io.ReadFull(r, head); err != nil {
		return "", err
	}
	body := make([]byte, binary.BigEndian.Uint32(head[kindSize:])-4)
	_, err := io.ReadFull(r, body)
	return string(body), err
}

func (db *database) serveStatements(conn net.Conn) {
	defer conn.Close()
	if _, err := readFrame(conn, 0); err != nil {
		return
	}
	io.WriteString(conn, frame("R", "\x00\x00\x00\x00")+frame("Z", "I"))
	for {
		statement, err := readFrame(conn, 1)
		if err != nil {
			return
		}
		parts := strings.Split(statement, "'")
		id, who := parts[1], parts[3]
		tag := "INSERT 0 1"
		if strings.HasPrefix(statement, "INSERT") {
			db.apply(who, "book", id)
		} else if db.apply(who, "look", id) {
			tag = "SELECT 0"
		} else {
			tag = "SELECT 1"
		}
		io.WriteString(conn, frame("C", tag+"\x00")+frame("Z", "I"))
	}
}

// send returns the first of the two messages with which the server answers.
func send(conn net.Conn, message string) (string, error) {
	if _, err := io.WriteString(conn, message); err != nil {
		return "", err
	}
	reply, err := readFrame(conn, 1)
	if err == nil {
		_, err = readFrame(conn, 1)
	}
	return reply, err
}

func bookWithStatements(who string) func(context.Context, net.Conn, string) error {
	return func(_ context.Context, conn net.Conn, id string) error {
		tag, err := send(conn, frame("Q", fmt.Sprintf("SELECT FROM shop.bookings_v2 WHERE seat = '%s' AND holder <> '%s'\x00", id, who)))
		if err != nil || tag != "SELECT 0\x00" {
			return err
		}
		_, err = send(conn, frame("Q", fmt.Sprintf("INSERT INTO shop.bookings_v2 VALUES ('%s', '%s')\x00", id, who)))
		return err
	}
}

func TestStatements(t *testing.T) {
	db := &database{seats: make(map[string]seat)}
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer listener.Close()
	go func() {
		for conn, err := listener.Accept(); err == nil; conn, err = listener.Accept() {
			go db.serveStatements(conn)
		}
	}()
	explore.InProcess(t, func(_ context.Context, via func(string) string) (net.Conn, error) {
		proxy, err := url.Parse(via("postgres://ann@" + listener.Addr().String() + "/shop?sslmode=disable"))
		if err != nil {
			return nil, err
		}
		conn, err := net.Dial("tcp", proxy.Host)
		if err == nil {
			_, err = send(conn, frame("", "\x00\x03\x00\x00user\x00ann\x00\x00"))
		}
		return conn, err
	}).Interleavings(t, bookWithStatements("Ann"), bookWithStatements("Bob"), checkOf[net.Conn](db))
}
