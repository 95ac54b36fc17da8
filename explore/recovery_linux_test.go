package explore_test

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/distkit/dist"
	"github.com/distkit/dist/explore"
	"github.com/distkit/dist/internal/testenv"
)

// A journal is a log of lines with one flaw, which the file "store" names.
type journal struct {
	flaw string
	f    *os.File
	end  int64
	keys []string
	lazy bool // it does not sync
}

func openJournal(ctx context.Context) (j *journal, err error) {
	check(os.Chdir(dist.Self(ctx).Dir()))
	j = &journal{flaw: string(must(os.ReadFile("store")))}
	if j.f, err = os.OpenFile("log", os.O_RDWR|os.O_CREATE, 0o600); err != nil {
		return nil, err
	}
	all := must(os.ReadFile("log"))
	data, _, _ := bytes.Cut(all, []byte{0})
	data = data[:bytes.LastIndexByte(data, '\n')+1]
	j.end = int64(len(data))
	for line := range strings.Lines(string(data)) {
		key, _, _ := strings.Cut(line, " ")
		j.keys = append(j.keys, key)
	}
	switch {
	case strings.HasPrefix(j.flaw, "rewrites its log"):
		err = j.rewrite(data)
	case len(data) == len(all):
	case j.flaw == "rejects a torn tail", j.flaw == "checks whole sectors" && len(all)%512 != 0:
		return nil, errors.New("the log is corrupt")
	case strings.HasPrefix(j.flaw, "repairs in place"):
		err = os.WriteFile("log", data, 0o600)
	case j.flaw == "ignores errors in its repair":
		if j.f, err = os.Create("new"); err == nil {
			j.f.Write(data)
			j.f.Sync()
			err = os.Rename("new", "log")
		}
	default:
		err, j.lazy = j.f.Truncate(j.end), j.flaw == "stops syncing after a repair"
	}
	if j.flaw != "never syncs its directory" {
		err = cmp.Or(err, must(os.Open(".")).Sync())
	}
	return j, err
}

// rewrite replaces the log, and makes the same calls whether or not that is torn.
func (j *journal) rewrite(data []byte) (err error) {
	if j.f, err = os.Create("new"); err != nil {
		return err
	}
	_, err = j.f.Write(data)
	if err = cmp.Or(err, j.f.Sync()); err != nil {
		return err
	}
	if err = os.Rename("new", "log"); err != nil && j.flaw == "rewrites its log, and ignores a failed rename" {
		j.f = must(os.OpenFile("log", os.O_RDWR, 0))
		j.end, err = must(j.f.Stat()).Size(), nil
	}
	return err
}

func (j *journal) add(key string, size int) error {
	n, writeErr := j.f.WriteAt(fmt.Appendf(nil, "%-*s\n", size, key), j.end)
	if j.lazy {
		return writeErr
	}
	syncErr := j.f.Sync()
	switch err := cmp.Or(writeErr, syncErr); {
	case err == nil, j.flaw == "ignores a failed write" && syncErr == nil, j.flaw == "retries a sync" && writeErr == nil && j.f.Sync() == nil:
		j.end += int64(n)
		return nil
	case strings.Contains(j.flaw, "exits"):
		os.Exit(1)
	case j.flaw == "goes on behind a failed sync" && writeErr == nil:
		j.end += int64(n)
	}
	return errors.New("not written")
}

func fillJournal(ctx context.Context, _ struct{}) (none struct{}, _ error) {
	j, err := openJournal(ctx)
	if err != nil {
		dist.T(ctx).Fatal(err)
	}
	size := 10
	switch j.flaw {
	case "repairs in place, with long values", "goes on behind a failed sync", "ignores errors in its repair", "stops syncing after a repair", "checks whole sectors",
		"exits, and trusts the page cache", "rewrites its log, and exits", "rewrites its log, and ignores a failed rename":
		size = 5000
	}
	for _, key := range []string{"k1", "k2", "k3"} {
		if err := j.add(key, size); err == nil {
			explore.Ack(ctx, key)
		} else if j.flaw == "is given up" {
			return none, err
		}
	}
	return none, nil
}

func verifyJournal(ctx context.Context, acked []string) (none struct{}, _ error) {
	j, err := openJournal(ctx)
	if err != nil || j.flaw == "is not read" {
		return none, err
	}
	for _, key := range acked {
		if !slices.Contains(j.keys, key) {
			return none, fmt.Errorf("%s is lost", key)
		}
	}
	if j.flaw == "is consumed" {
		return none, j.f.Truncate(0)
	}
	if err = j.add("next", 10); err == nil {
		explore.Ack(ctx, "next")
	}
	return none, err
}

type outcome struct {
	failure string // a regular expression; "" if there is none
	log     string
}

// wantOutcome also checks that there is no other gap or note than the expected one, and that only a pass has its line.
func (r *result) wantOutcome(want outcome) {
	r.Helper()
	r.want(slices.DeleteFunc([]string{want.failure}, func(s string) bool { return s == "" })...)
	r.wantLog(want.log)
	for _, line := range r.logs {
		if (strings.Contains(line, "not covered") || strings.Contains(line, "relies on")) && !strings.Contains(line, want.log) {
			r.TB.Errorf("the log also has: %s", line)
		}
	}
	log := strings.Join(r.logs, "\n")
	if passes := want.failure == "" && !strings.Contains(log, "not covered"); strings.Contains(log, "that a crash can leave") != passes {
		r.TB.Errorf("want the line of a pass: %t; the log:\n%s", passes, log)
	}
}

//dist:nodes=1
func TestFlawsUnderCrashes(t *testing.T) {
	testenv.NeedExtended(t)
	t.Parallel()
	for flaw, want := range map[string]outcome{
		"none":                      {"", "recoveries: 3 kinds"},
		"rejects a torn tail":       {`^not checked: .*\(the log is corrupt\), and no write to that file spans two sectors.*\[subsector\]`, ""},
		"checks whole sectors":      {"", "not covered: TestFlawsUnderCrashes/checks_whole_sectors/sweep: explore_test.verifyJournal fails if an append is torn"},
		"repairs in place":          {`^not checked: .*\(k1 is lost\).*\[subsector\]`, ""},
		"never syncs its directory": {"", "relies on ext4"},
		"is not read":               {`^not checked: .*\[verify\]`, ""},
		"is consumed":               {`^not checked: .*runs twice.*\[recovery\]`, ""},

		"stops syncing after a repair":       {`\(recovery \d\): next is lost.*second crash.*Ack "next"`, "states by model: kill"},
		"repairs in place, with long values": {`\(recovery \d\): k1 is lost.*torn at offset \d+, after \d+ of its 5001 bytes.*second crash.*truncate log to 0 bytes\n  ----  crash`, "states by model: kill"},
	} {
		t.Run(flaw, func(t *testing.T) {
			t.Parallel()
			r := &result{TB: t}
			explore.Crashes(unskipped{r}, nodeWith(t, flaw), fillJournal, verifyJournal)
			r.wantOutcome(want)
		})
	}
}

//dist:nodes=1
func TestFlawsUnderDiskErrors(t *testing.T) {
	testenv.NeedExtended(t)
	t.Parallel()
	for _, test := range []struct {
		flaw, ways string
		want       outcome
	}{
		{"none", "eio full short-write", outcome{"", "did not reach the operation chosen to fail in 0"}},
		{"exits", "eio", outcome{"", "went on to an Ack in 0"}},
		{"rewrites its log, and exits", "eio", outcome{"", "went on to an Ack in 0"}},
		{"exits, and trusts the page cache", "eio", outcome{`next is lost.*write the end of the log again.*Without\("restart"\)`, "errors: "}},
		{"rewrites its log, and ignores a failed rename", "eio", outcome{`\(recovery \d+\): next is lost.*torn at offset.*second crash.*rename .* fails`, "errors: "}},
		{"repairs in place, with long values", "eio", outcome{`k1 is lost\nIt fails in this way without any disk error.*second crash`, "errors: "}},
		{"is given up", "eio", outcome{`^not checked: .*\[error:stop\]`, ""}},
		{"ignores errors in its repair", "eio", outcome{`\(recovery \d+\): k. is lost.*second crash.*new fails: input/output error`, "errors: "}},
		{"retries a sync", "eio", outcome{`\(power \d+, recovery \d+\): k. is lost.*sync log fails: input/output error`, "errors: "}},
		{"goes on behind a failed sync", "eio", outcome{`\(power \d+\): k. is lost`, "errors: "}},
		{"ignores a failed write", "full", outcome{`k. is lost.*write log fails: no space left`, "errors: "}},
		{"ignores a failed write", "short-write", outcome{`k. is lost.*write 5 bytes to log at \d+; write log fails: it is cut short`, "errors: "}},
		{"none", "kill", outcome{`^explore.DiskErrors: unknown disk error "kill"`, ""}},
	} {
		t.Run(test.flaw, func(t *testing.T) {
			t.Parallel()
			r := &result{TB: t}
			options := []explore.Option{explore.Only(strings.Fields(test.ways)...)}
			switch test.flaw {
			case "goes on behind a failed sync", "repairs in place, with long values", "ignores errors in its repair":
				options = append(options, explore.Without("restart")) // they also trust the page cache
			}
			explore.DiskErrors(r, nodeWith(t, test.flaw), fillJournal, verifyJournal, options...)
			r.wantOutcome(test.want)
		})
	}
}

//dist:nodes=1
func TestDiskErrorsWithoutRestart(t *testing.T) {
	testenv.NeedExtended(t)
	t.Parallel()
	r := &result{TB: t}
	explore.DiskErrors(r, nodeWith(t, "exits, and trusts the page cache"), fillJournal, verifyJournal, explore.Only("eio"), explore.Without("restart"))
	r.wantOutcome(outcome{"", "errors: "})
}

// fillIndexed writes each key to a file of its own, and then to an index. The file "store" names its flaw.
func fillIndexed(ctx context.Context, _ struct{}) (none struct{}, _ error) {
	check(os.Chdir(dist.Self(ctx).Dir()))
	flaw := string(must(os.ReadFile("store")))
	add := func(name, key string) error {
		f, err := os.OpenFile(name, os.O_WRONLY|os.O_CREATE|os.O_APPEND, 0o600)
		if err != nil {
			return err
		}
		defer f.Close()
		if _, err := f.WriteString(key); err != nil && flaw != "ignores a failed write" {
			return err
		}
		if name == "index" { // the loss that needs no error
			return nil
		}
		if err = f.Sync(); flaw == "ignores a failed sync" {
			return nil
		}
		return err
	}
	for _, key := range []string{"k1", "k2"} {
		if add(key, key) == nil && add("index", key) == nil {
			explore.Ack(ctx, key)
		}
	}
	return none, nil
}

func verifyIndexed(ctx context.Context, acked []string) (none struct{}, _ error) {
	check(os.Chdir(dist.Self(ctx).Dir()))
	for _, key := range acked {
		for _, name := range []string{key, "index"} {
			if data, _ := os.ReadFile(name); !strings.Contains(string(data), key) {
				return none, fmt.Errorf("%s is lost", key)
			}
		}
	}
	return none, nil
}

//dist:nodes=1
func TestErrorIsBlamedOnlyIfNeeded(t *testing.T) {
	testenv.NeedExtended(t)
	t.Parallel()
	const crashAlone = `is lost\nIt fails in this way without any disk error[^\n]*\nfor example[^\n]*\n  `
	for flaw, want := range map[string][]string{
		"handles all errors":     {crashAlone},
		"ignores a failed sync":  {crashAlone, `is lost\nfor example.*the error was at operation \d+ \(sync k. fails.*lost 2 bytes of k.\n`},
		"ignores a failed write": {crashAlone, `is lost\nfor example.*the error was at operation \d+ \(write \w+ fails`},
	} {
		t.Run(flaw, func(t *testing.T) {
			t.Parallel()
			r := &result{TB: t}
			explore.DiskErrors(r, nodeWith(t, flaw), fillIndexed, verifyIndexed, explore.Only("eio"))
			r.want(want...)
		})
	}
}

// fillSnapshot replaces a log by a snapshot, correctly.
func fillSnapshot(ctx context.Context, _ struct{}) (none struct{}, _ error) {
	check(os.Chdir(dist.Self(ctx).Dir()))
	write("log", []byte("value"))
	fsync("log")
	explore.Ack(ctx, "value")
	write("snapshot", []byte("value"))
	fsync("snapshot")
	return none, os.Remove("log")
}

// verifySnapshot finishes that, and trusts a snapshot that it can read.
func verifySnapshot(ctx context.Context, acked []string) (none struct{}, _ error) {
	check(os.Chdir(dist.Self(ctx).Dir()))
	if data, _ := os.ReadFile("snapshot"); string(data) == "value" {
		return none, os.RemoveAll("log")
	}
	if data, _ := os.ReadFile("log"); string(data) != "value" && len(acked) > 0 {
		return none, errors.New("both are lost")
	}
	return none, nil
}

//dist:nodes=1
func TestPowerFailsAfterKill(t *testing.T) {
	t.Parallel()
	r := &result{TB: t}
	explore.Crashes(r, nodeWith(t, ""), fillSnapshot, verifySnapshot)
	r.want(`\(recovery 1\): both are lost.*in model kill.*second crash.*lost 5 bytes of snapshot`)
}
