package distkit

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"os"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/distkit/dist/internal/cluster/session/simulation"
	"github.com/distkit/dist/internal/config"
	"github.com/distkit/dist/internal/sim/setting"
	"github.com/distkit/dist/internal/sim/suite/known"
	"github.com/distkit/dist/internal/sys/goflags"
)

// This file says what the flags of go test mean for distkit simulate.

// readFlags fills in the options from GOFLAGS and the command line. It refuses what a simulation cannot honor.
func (r *simulateRun) readFlags(ctx context.Context) error {
	r.Timeout, r.Real = 10*time.Minute, r.Real && r.Seed == 0 // which only the flag has set by now
	if err := r.ReadVariables(os.Getenv, r.given...); err != nil {
		return err
	}
	if r.Delays != nil && (!r.Real || r.For > 0 || r.Debug) {
		return errors.New("-delay replays a failure on real Go, so it excludes -seed, -real=false, -for and -debug: use the replay command as it is")
	}
	mode, err := simulation.ReadMode()
	if err != nil {
		return err
	}
	r.Mode = mode
	if r.IsStrict, err = config.IsStrictAll(os.Getenv("DIST_STRICT")); err != nil {
		return err
	}
	r.printer.To = r.out
	r.Patterns = r.line.Packages
	r.Args = slices.Clone(r.line.Rest)
	if i := slices.IndexFunc(r.Args, func(arg string) bool { return arg == "-args" || arg == "--args" }); i >= 0 {
		r.Args = slices.Delete(r.Args, i, i+1)
	}
	r.Command.Args = r.Args
	if r.Leaks {
		r.Command.Flags = append(r.Command.Flags, "-leaks")
	}
	if zone, ok := os.LookupEnv("TZ"); ok {
		r.Command = r.Command.With("TZ", zone)
	}

	env, err := goEnv(ctx)
	if err != nil {
		return err
	}
	variable := env.GOFLAGS
	r.GoFlags, r.GoEnvFile, r.GoModCache, r.goTempDir = variable, env.GOENV, env.GOMODCACHE, env.GOTMPDIR
	var defaults goflags.Line
	_, ofTests := goflags.Partition(goflags.Split(variable)) // the go command reads the others itself
	for _, flag := range ofTests {
		defaults.Take([]string{flag})
	}
	r.line.Known = append(defaults.Known, r.line.Known...)
	for _, f := range r.line.Known {
		if err := r.readFlag(f); err != nil {
			return fmt.Errorf("%s: %w", strings.Join(f.Raw, " "), err)
		}
	}
	r.Cover = r.Cover || goflags.IsOn(append(goflags.Split(variable), r.BuildFlags...), goflags.Coverage...)
	if r.Cover {
		r.BuildFlags = append(r.BuildFlags, "-cover")
	}
	r.printer.Cover, r.KeepLogs = r.Cover, r.printer.Verbose || r.printer.JSON
	r.printer.CoverPkg = goflags.Value(append(goflags.Split(variable), r.BuildFlags...), "coverpkg")
	r.Verbose = r.printer.Verbose
	return nil
}

func (r *simulateRun) readFlag(f goflags.Flag) (err error) {
	word := "-" + f.Name + "=" + f.Value
	if build, _ := goflags.Partition([]string{word}); build != nil {
		r.BuildFlags = append(r.BuildFlags, word)
		if !slices.Contains(goflags.Coverage, f.Name) && f.Name != "a" { // a trial cannot tell those
			r.Command.Flags = append(r.Command.Flags, strings.Join(f.Raw, "="))
		}
		return nil
	}
	switch f.Name {
	case "run":
		r.Selection.Run, err = f.Value, checkPattern(f.Value)
	case "skip":
		r.Selection.Skip, err = f.Value, checkPattern(f.Value)
	case "short", "parallel", "fullpath":
		r.TestFlags = append(r.TestFlags, word)
		r.Command.Flags = append(r.Command.Flags, strings.Join(f.Raw, "="))
	case "cpu":
		r.RealFlags = []string{word}
		for n := range strings.SplitSeq(f.Value, ",") {
			if n = strings.TrimSpace(n); n != "" && err == nil {
				_, err = positive(n)
			}
		}
	case "v":
		r.printer.Verbose, err = strconv.ParseBool(f.Value)
	case "json":
		r.printer.JSON, err = strconv.ParseBool(f.Value)
	case "failfast":
		r.FailFast, err = strconv.ParseBool(f.Value)
	case "timeout":
		r.Timeout, err = time.ParseDuration(f.Value)
	case "count":
		r.Count, err = positive(f.Value)
	case "p":
		r.Parallel, err = positive(f.Value)
		r.BuildFlags = append(r.BuildFlags, word)
	case "coverprofile":
		r.Cover = true
	case "outputdir": // for the profile
	case "modcacherw":
		r.BuildFlags = append(r.BuildFlags, word)
	case "vet":
		r.Vet = f.Value
	case "shuffle":
		r.Shuffle, err = readShuffle(f.Value)
	default:
		return errors.New("a simulation cannot do that: leave the flag out, or use go test")
	}
	return err
}

// simulatedDates returns the date of trials, which lasts for a month so that the cache and the verdict of a commit do. The others are
// the days before it. All are in the future, when a certificate of today is valid, and at noon, so that no day ends.
func simulatedDates(now time.Time) (usual time.Time, others []time.Time) {
	year, month, today := now.UTC().Date()
	usual = time.Date(year, month+1, 1, 12, 0, 0, 0, time.UTC)
	for day := time.Date(year, month, today+1, 12, 0, 0, 0, time.UTC); day.Before(usual); day = day.AddDate(0, 0, 1) {
		others = append(others, day)
	}
	return usual, others
}

// setDebug takes the value of -debug. Whoever connects to Delve can run any code, so an address without a host is on the loopback.
func (r *simulateRun) setDebug(text string) (err error) {
	if r.Debug, err = strconv.ParseBool(text); err == nil {
		return nil
	}
	host, port, err := net.SplitHostPort(text)
	if _, portErr := strconv.ParseUint(port, 10, 16); err != nil || portErr != nil {
		return errors.New("it must be an address such as 127.0.0.1:2345, or be left out")
	}
	r.Debug, r.DebugAddr = true, net.JoinHostPort(cmp.Or(host, "127.0.0.1"), port)
	return nil
}

func readShuffle(text string) (string, error) {
	if _, err := strconv.ParseInt(text, 10, 64); err != nil && text != "on" && text != "off" {
		return "", errors.New("it must be on, off or a whole number")
	}
	return strings.TrimPrefix(text, "off"), nil
}

// readKnown reads the file of -known. Only -accept may create it, so that a mistyped name is noticed.
func (r *simulateRun) readKnown() (err error) {
	if r.KnownFile == "" && r.Accept {
		return errors.New("-accept needs a file to add to: name one with -known, such as -known=known-failures.toml")
	} else if r.KnownFile == "" {
		return nil
	}
	if !slices.Contains(r.given, setting.Known.Flag) {
		dir, _ := os.Getwd() // without which the file is not found
		r.KnownFile = known.InModule(dir, r.KnownFile)
	}
	r.Known, err = known.Read(r.KnownFile)
	switch isMissing := errors.Is(err, fs.ErrNotExist); {
	case r.Accept && (err == nil || isMissing):
		return known.CheckWritable(r.KnownFile)
	case isMissing:
		return fmt.Errorf("%w: correct the name, or create the file with -accept", err)
	}
	return err
}

func checkPattern(pattern string) error {
	_, err := regexp.Compile(pattern)
	return err
}

// maxCount keeps a mistyped number from overflowing.
const maxCount = 1_000_000

func positive(text string) (int, error) {
	n, err := strconv.Atoi(text)
	if err != nil || n < 1 || n > maxCount {
		return 0, fmt.Errorf("it must be a whole number from 1 to %d", maxCount)
	}
	return n, nil
}
