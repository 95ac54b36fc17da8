// Containers measures tests with three Redis containers, by dist and by testcontainers-go, in turns.
// It needs a daemon with the image of examples/containers.
//
//	go run ./containers [-rounds n] [-tests n]
package main

import (
	"flag"
	"fmt"
	"log"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"text/tabwriter"
	"time"

	"github.com/distkit/dist/bench/peers/containers/internal/redis"
)

func main() {
	rounds := flag.Int("rounds", 9, "measure `n` times with each")
	tests := flag.Int("tests", 10, "run `n` tests in a suite")
	flag.Parse()
	if flag.NArg() > 0 || *rounds < 1 || *tests < 1 {
		log.Fatal("usage: containers [-rounds n] [-tests n]")
	}
	if err := run(*rounds, *tests); err != nil {
		log.Fatal(err)
	}
}

// A suite is one way to run a peer's test binary, and its times so far.
type suite struct {
	peer, test             string
	tests                  int
	ready, teardown, whole []time.Duration
}

// measure runs the suite once. It records as ready the time until the last test has its servers, and as teardown the time from
// then until the binary has exited.
func (s *suite) measure(binaries, root string) error {
	cmd := exec.Command(filepath.Join(binaries, s.peer+".test"), "-test.run=^"+s.test+"$")
	cmd.Dir, cmd.Env = filepath.Join(root, s.peer), append(os.Environ(), fmt.Sprint(redis.EnvTests, "=", s.tests))
	out, err := cmd.CombinedOutput()
	exited := time.Now().UnixNano()
	var began, answered int64
	if err == nil {
		_, err = fmt.Sscanf(string(out[max(0, strings.LastIndex(string(out), "times ")):]), redis.Report, &began, &answered)
	}
	if err != nil {
		return fmt.Errorf("%s of %s: %w\n%s", s.test, s.peer, err, out)
	}
	s.ready, s.teardown = append(s.ready, time.Duration(answered-began)), append(s.teardown, time.Duration(exited-answered))
	s.whole = append(s.whole, time.Duration(exited-began))
	return nil
}

// median leaves out the first time, which has built dist's engine and warmed the daemon up.
func median(times []time.Duration) time.Duration {
	return slices.Sorted(slices.Values(times[1:]))[len(times[1:])/2].Round(time.Millisecond)
}

func run(rounds, tests int) error {
	const pkg = "github.com/distkit/dist/bench/peers/containers"
	binaries, err := os.MkdirTemp("", "peers-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(binaries)
	if out, err := exec.Command("go", "test", "-c", "-o", binaries, pkg+"/ours", pkg+"/theirs").CombinedOutput(); err != nil {
		return fmt.Errorf("build the tests: %w\n%s", err, out)
	}
	root, err := exec.Command("go", "list", "-f={{.Dir}}", pkg).Output()
	if err != nil {
		return err
	}
	var (
		ours       = &suite{peer: "ours", test: "TestFresh", tests: 1}
		theirs     = &suite{peer: "theirs", test: "TestFresh", tests: 1}
		networked  = &suite{peer: "theirs", test: "TestNetwork", tests: 1}
		oursMany   = &suite{peer: "ours", test: "TestFresh", tests: tests}
		theirsMany = &suite{peer: "theirs", test: "TestFresh", tests: tests}
		reset      = &suite{peer: "ours", test: "TestReset", tests: tests}
		all        = []*suite{ours, theirs, networked, oursMany, theirsMany, reset}
	)
	for round := range 1 + rounds {
		for turn := range all {
			if err := all[(round+turn)%len(all)].measure(binaries, strings.TrimSpace(string(root))); err != nil {
				return err
			}
		}
	}
	w := tabwriter.NewWriter(os.Stdout, 0, 0, 3, ' ', 0)
	fmt.Fprintf(w, "medians of %d rounds\tdist\ttestcontainers-go\tratio\n", rounds)
	line := func(name string, ours, theirs []time.Duration) {
		fmt.Fprintf(w, "%s\t%v\t%v\t%.2f\n", name, median(ours), median(theirs), float64(median(ours))/float64(median(theirs)))
	}
	line("until three containers answer", ours.ready, theirs.ready)
	line("  theirs in a network of their own, too", ours.ready, networked.ready)
	line("teardown", ours.teardown, theirs.teardown)
	line("  theirs in a network of their own, too", ours.teardown, networked.teardown)
	line(fmt.Sprint(tests, " tests with fresh containers"), oursMany.whole, theirsMany.whole)
	line("  ours with reset", reset.whole, theirsMany.whole)
	return w.Flush()
}
