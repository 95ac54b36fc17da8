package program

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"net/textproto"
	"path"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/distkit/dist/internal/cluster/engine"
	"github.com/distkit/dist/internal/fault"
	"github.com/distkit/dist/internal/gobuild"
	"github.com/distkit/dist/internal/text/spelling"
)

// failpointTime is how long a program may take to answer about its failpoints.
const failpointTime = 10 * time.Second

// Failpoints returns the names of a running program's failpoints. Call it before any failpoint is set: otherwise the request
// causes a data race in gofail.
func (s *Spec) Failpoints(ctx context.Context) (names []string, err error) {
	var list string
	for until := time.Now().Add(attempt); ; {
		list, err = s.askGofail(ctx, "GET", "", "")
		if err == nil {
			break
		}
		if !errors.Is(err, syscall.ECONNREFUSED) {
			return nil, err
		}
		if time.Now().After(until) {
			return nil, fmt.Errorf("%w: program %s was built without failpoints: run gofail enable before go build, or name its `package` in place of its `command`", err, s.Program.Name)
		}
		select { // a program without `ready` may just have started
		case <-time.After(minPause):
		case <-ctx.Done():
			return nil, ctx.Err()
		}
	}
	for line := range strings.Lines(list) {
		if name, _, ok := strings.Cut(line, "="); ok {
			names = append(names, name)
		}
	}
	return names, nil
}

// FindFailpoint returns the element of names that name refers to. name may lack the path of the package, or have a path that the
// program leaves out.
func FindFailpoint(name string, names []string) (string, error) {
	if slices.Contains(names, name) {
		return name, nil
	}
	var meant, last []string
	for _, known := range names {
		last = append(last, path.Base(known))
		if strings.HasSuffix(known, "/"+name) || strings.HasSuffix(name, "/"+known) {
			meant = append(meant, known)
		}
	}
	switch len(meant) {
	case 0:
		return "", fmt.Errorf("there is no such failpoint; %sthe program has %s", spelling.DidYouMean(path.Base(name), last), strings.Join(names, ", "))
	case 1:
		return meant[0], nil
	}
	return "", fmt.Errorf("several packages have such a failpoint; write one of %s", strings.Join(meant, ", "))
}

// SetFailpoint sets the terms of a failpoint. name is the program's own name for the failpoint.
func (s *Spec) SetFailpoint(ctx context.Context, name, terms string) error {
	parsed, err := fault.Terms(terms)
	if err == nil {
		_, err = s.askGofail(ctx, "PUT", name, parsed)
	}
	if said, refused := errors.AsType[refusal](err); refused {
		return fmt.Errorf("gofail refuses %q: %w", terms, said)
	}
	return err
}

// FailpointHits returns how often a failpoint's terms have been evaluated since they were set. race says that the program has the
// race detector. If such a program also imports its own gofail, FailpointHits fails: reading the counter would be reported as a
// race.
func (s *Spec) FailpointHits(ctx context.Context, name string, race bool) (int64, error) {
	count, err := s.askGofail(ctx, "GET", name+gobuild.SafeCount, "")
	if errors.As(err, new(refusal)) && !race {
		count, err = s.askGofail(ctx, "GET", name+"/count", "")
	}
	if err != nil {
		return 0, err
	}
	return strconv.ParseInt(count, 10, 64)
}

// A refusal is gofail's answer to a request that it rejects.
type refusal string

func (r refusal) Error() string { return string(r) }

// askGofail makes a request to gofail's server in the node. The path is the name of a failpoint.
func (s *Spec) askGofail(ctx context.Context, method, path, body string) (string, error) {
	ctx, cancel := context.WithTimeout(ctx, failpointTime)
	defer cancel()
	conn, err := (&check{dialer: s.dialer()}).dial(ctx, s.Gofail)
	if err != nil {
		return "", err
	}
	defer conn.Close()
	// In HTTP/1.0 the answer ends with the connection, and has no chunks.
	_, err = fmt.Fprintf(conn, "%s /%s HTTP/1.0\r\nHost: %s\r\nContent-Length: %d\r\n\r\n%s", method, path, s.Gofail, len(body), body)
	r := textproto.NewReader(bufio.NewReader(conn))
	var status string
	if err == nil {
		status, err = r.ReadLine()
	}
	if err == nil {
		_, err = r.ReadMIMEHeader()
	}
	var answer []byte
	if err == nil {
		answer, err = io.ReadAll(r.R)
	}
	if err != nil {
		return "", fmt.Errorf("ask gofail at %s: %w", s.Gofail, plain(err))
	}
	if code, _, ok := parseStatus(status); !ok || code/100 != 2 {
		return "", refusal(strings.TrimPrefix(terse(string(answer)), "fail to set failpoint: "))
	}
	return string(answer), nil
}

// EndedByFailpoint reports whether a process that has exited did so because of a failpoint's panic.
func EndedByFailpoint(p engine.Node) bool {
	exit := p.Exit()
	return (exit.Code == 2 || exit.Signal == "aborted") && strings.HasPrefix(engine.LastPanic(p), "panic: failpoint panic: ")
}
