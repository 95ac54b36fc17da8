package crashlog

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// captured lists the files of testdata. They are the output of Go 1.26, OpenJDK 17 with Log4j 2.19,
// Python 3.11, Rust 1.63 and 1.96, GCC 12, Redis 7.0 and PostgreSQL 15, with long dumps and paths shortened.
var captured = []struct{ file, message, site string }{
	{"c-asan", "AddressSanitizer: heap-use-after-free", "copy(char*) at server.cc:10"},
	{"c-assert", "assertion failed: term > 0", "server.cc:9"},
	{"c-throw", "std::runtime_error: the log is corrupt", ""},
	{"c-ubsan", "signed integer overflow", "server.cc:17"},
	{"go-abort", "SIGABRT: abort", "main.main at main.go:43"},
	{"go-logpanic", "panic: term 7 is stale", "main.main at main.go:48"},
	{"go-nil", "nil pointer dereference", "main.(*store).get at main.go:22"},
	{"go-overflow", "fatal error: stack overflow", "main.deep"},
	{"go-repanic", "nil pointer dereference", "main.(*store).get at main.go:22"},
	{"go-served", "in a handler", "main.served.func1 at main.go:25"},
	{"go-unlock", "unlock of unlocked mutex", "main.main at main.go:39"},
	{"go-zap", "fatal: cannot open the log: bad checksum", "main.go:50"},
	{"go-zapdev", "cannot open the log", "main.go:52"},
	{"go-zappanic", "panic: cannot open the log", "main.main at main.go:54"},
	{"java-caused", "cannot start; caused by java.io.IOException: the snapshot is missing", "com.example.Server.load at Server.java:5"},
	{"java-jul", "the snapshot is missing", "com.example.Server.load at Server.java:5"},
	{"java-log4j", "the snapshot is missing", "com.example.Server.load at Server.java:5"},
	{"java-multiline", "bad configuration", "com.example.Server.main at Server.java:14"},
	{"java-oom", "Java heap space", "com.example.Server.main at Server.java:15"},
	{"java-segv", "fatal error in the JVM: SIGSEGV", "Unsafe_PutLong at libjvm.so"},
	{"java-suppressed", "the snapshot is missing", "com.example.Server.load at Server.java:5"},
	{"java-uncaught", "IndexOutOfBoundsException", "com.example.Server.main at Server.java:11"},
	{"postgres-fatal", "FATAL: configuration file", ""},
	{"postgres-panic", "PANIC: could not locate a valid checkpoint record", ""},
	{"python-chained", "RuntimeError: cannot start; caused by KeyError: 'term'", "load at server.py:2"},
	{"python-during", "JSONDecodeError", "parse at server.py:3"},
	{"python-group", "caused by KeyError: 'term'", "load at server.py:2"},
	{"python-logged", "KeyError: 'term'", "load at server.py:2"},
	{"python-plain", "KeyError: 'term'", "load at server.py:2"},
	{"python-segv", "Segmentation fault", "<module> at server.py:23"},
	{"python-syntax", "SyntaxError: invalid syntax", "syntax.py:1"},
	{"redis-assert", "'1 == 2' is not true", "debug.c:530"},
	{"redis-config", "Bad directive", ""},
	{"redis-panic", "Guru Meditation: DEBUG PANIC", "debug.c:510"},
	{"redis-rdb", "Short read or OOM loading DB", ""},
	{"redis-segfault", "crashed by signal: 11", "debugCommand"},
	{"rust-new-assert", "terms differ", "main.rs:8"},
	{"rust-new-backtrace", "NotFound", "main.rs:2"},
	{"rust-new-index", "index out of bounds", "main.rs:1"},
	{"rust-new-overflow", "stack overflow", ""},
	{"rust-new-thread", "NotFound", "main.rs:2"},
	{"rust-old-assert", "assertion failed", "main.rs:8"},
	{"rust-old-backtrace", "NotFound", "main.rs:2"},
	{"rust-old-index", "index out of bounds", "main.rs:1"},
	{"rust-old-thread", "NotFound", "main.rs:2"},
}

func load(t testing.TB, name string) string {
	t.Helper()
	data, err := os.ReadFile(filepath.Join("testdata", name+".txt"))
	if err != nil {
		t.Fatal(err)
	}
	return strings.TrimRight(strings.ReplaceAll(string(data), "\r", ""), "\n")
}

func find(parts ...string) Cause { return Find(strings.Split(strings.Join(parts, "\n"), "\n")) }

func chatter(n int) string { return strings.Join(slices.Repeat([]string{"INFO flushing"}, n), "\n") }

func TestCaptured(t *testing.T) {
	for _, tt := range captured {
		log := load(t, tt.file)
		c := find(log)
		if !strings.Contains(c.Message, tt.message) || c.Site != tt.site {
			t.Errorf("%s: got %q at %q, want %q at %q", tt.file, c.Message, c.Site, tt.message, tt.site)
		}
		for _, around := range [][2]string{
			{"INFO serving", "INFO closing a session"},
			{"a client has connected", "a peer is unreachable\nnotification timed out"},
			{"ERROR lost an update\n" + chatter(40), "ERROR dial node-2: connection refused"},
		} {
			if got := find(around[0], log, around[1]).Signature(); got != c.Signature() {
				t.Errorf("%s between %q: the signature is %q, want %q", tt.file, around, got, c.Signature())
			}
		}
	}
}

func TestLines(t *testing.T) {
	for line, want := range map[string]string{
		`F1226 13:02:31.511207   18666 main.go:58] cannot open the log: bad checksum`:            "FATAL cannot open the log bad checksum @ main.go:58",
		`time="2026-12-26T13:02:31Z" level=fatal msg="cannot open the log" error="bad checksum"`: "fatal cannot open the log bad checksum",
		`time=2026-12-26T13:02:31.518Z level=ERROR msg="cannot open the log" err="bad checksum"`: "ERROR cannot open the log bad checksum",
		`2026/12/26 13:02:31 ERROR cannot open the log err="bad checksum"`:                       "ERROR cannot open the log bad checksum",
		`2026-12-26T13:02:31.518Z [ERROR] cannot open the log: error="bad checksum"`:             "ERROR cannot open the log bad checksum",
		`CRITICAL:root:the log is corrupt`:                                                       "CRITICAL root the log is corrupt",
		`Error: Os { code: 2, kind: NotFound, message: "No such file or directory" }`:            "Error Os code kind NotFound message",
		`free(): double free detected in tcache 2`:                                               "free double free detected in tcache",
		`2026/12/26 13:02:31 cannot open /data/wal: bad checksum`:                                "cannot open bad checksum",
		`2026-12-26 13:02:31,001 - store - CRITICAL - no quorum`:                                 "CRITICAL no quorum",
		`2026-12-26 13:02:31,001 [myid:1] - ERROR [Peer[id=1](plain):Peer@9] - no quorum`:        "ERROR no quorum",
		`[2026-12-26T13:02:31Z ERROR store] no quorum`:                                           "ERROR store no quorum",
		`2026/12/26 13:02:31 [emerg] 7#7: no quorum`:                                             "emerg no quorum",
		`{"t":{"$date":"2026-12-26T13:02:31Z"},"s":"F","msg":"no quorum"}`:                       "F no quorum",
		`[2026/12/26 13:02:31] [FATAL] [server.go:7] ["no quorum"]`:                              "FATAL server.go no quorum @ server.go:7",

		"": "",
		`2026/12/26 13:02:31 looking for a leader`:                                   "",
		`INFO the peer has answered ERROR: cannot vote`:                              "",
		`{"level":"info","msg":"FATAL: panic: x","error":"failed"}`:                  "",
		`level=warn msg="cannot vote" err=fatal`:                                     "",
		`the peer has sent PANIC to us`:                                              "",
		`compacted level=50 errors=0`:                                                "",
		`ERROR failed to heartbeat to node-2: connection refused`:                    "",
		`2026-12-26 13:02:34.144 UTC [7] FATAL:  the database system is starting up`: "",
		`7:M 26 Dec 2026 13:02:32.072 # Server initialized`:                          "",
	} {
		if got := find(line).Signature(); got != want {
			t.Errorf("%s: the signature is %q, want %q", line, got, want)
		}
	}
}

func TestChoice(t *testing.T) {
	served, logged := load(t, "go-served"), load(t, "java-log4j")
	for name, tt := range map[string]struct {
		log  []string
		want string // in the message; "" for no cause
	}{
		"severity":                  {[]string{"FATAL first", "ERROR second"}, "first"},
		"the last of equals":        {[]string{"ERROR first", "ERROR second"}, "second"},
		"announced":                 {[]string{"ERROR first, exiting", "ERROR second"}, "first"},
		"a bare farewell":           {[]string{"ERROR first", "FATAL exiting"}, "first"},
		"a long shutdown":           {[]string{"FATAL first", chatter(100)}, "first"},
		"many lines ago":            {[]string{"ERROR first", chatter(25)}, ""},
		"minutes ago":               {[]string{"12:00:00 ERROR first", "12:02:00 INFO serving"}, ""},
		"outlived before":           {[]string{"ERROR first", chatter(25), "ERROR first"}, ""},
		"repeated without a level":  {[]string{"cannot vote", "serving", "cannot vote"}, ""},
		"log.Fatal after an error":  {[]string{"[ERROR] raft: first", "2026/12/26 13:02:31 cannot open the log"}, "cannot open"},
		"a warning with a stack":    {[]string{load(t, "java-warn")}, ""},
		"an old exception":          {[]string{logged, chatter(40)}, ""},
		"fatal after an exception":  {[]string{logged, "FATAL second"}, "second"},
		"uncaught after a warning":  {[]string{"ERROR first", "WARNING slow", load(t, "python-plain"), "INFO bye"}, "KeyError"},
		"recovered":                 {[]string{served, chatter(5)}, ""},
		"recovered, then a panic":   {[]string{served, load(t, "go-nil")}, "nil pointer"},
		"recovered, then an error":  {[]string{served, "ERROR second", "INFO bye"}, "second"},
		"recovered, then log.Fatal": {[]string{served, "2026/12/26 13:02:31 cannot open the log"}, "cannot open"},
		"printed, then a panic":     {[]string{"panic: first", "serving", load(t, "go-nil")}, "nil pointer"},
		"an assertion in cgo":       {[]string{load(t, "c-assert"), load(t, "go-abort")}, "term > 0"},
	} {
		if got := find(tt.log...).Message; !strings.Contains(got, tt.want) || tt.want == "" && got != "" {
			t.Errorf("%s: got %q, want %q", name, got, tt.want)
		}
	}
}

func TestSignature(t *testing.T) {
	for _, tt := range []struct {
		file, old, new string
		same           bool
	}{
		{"go-logpanic", "term 7", "term 12", true},
		{"go-logpanic", "/src/", "/elsewhere/", true},
		{"go-logpanic", "main.go:48", "main.go:49", false},
		{"go-logpanic", "is stale", "is ahead", false},
		{"java-log4j", "[main]", "[worker]", true},
		{"java-caused", "IOException", "EOFException", false},
		{"java-oom", "Server.java:15", "Server.java:16", true},
		{"python-plain", "'term'", "'vote'", true},
		{"python-plain", "KeyError", "IndexError", false},
		{"rust-new-index", "'main'", "'worker'", true},
		{"c-throw", "runtime_error", "logic_error", false},
	} {
		log := load(t, tt.file)
		a, b := find(log).Signature(), find(strings.ReplaceAll(log, tt.old, tt.new)).Signature()
		if !strings.Contains(log, tt.old) || (a == b) != tt.same {
			t.Errorf("%s with %q for %q: the signatures are %q and %q", tt.file, tt.new, tt.old, a, b)
		}
	}
}

func TestRangeHasRootCause(t *testing.T) {
	frames := slices.Repeat([]string{"\tat a.B.c(B.java:1)"}, 50)
	log := slices.Concat([]string{"ERROR x", "a.OuterException"}, frames, []string{"Caused by: a.RootException"}, frames)
	if c := Find(log); c.From != 52 || c.To != 52+maxShown {
		t.Errorf("the range is %d to %d", c.From, c.To)
	}
}

func FuzzFind(f *testing.F) {
	for _, tt := range captured {
		f.Add(load(f, tt.file))
	}
	f.Fuzz(func(t *testing.T, log string) {
		lines := strings.Split(log, "\n")
		// A log can be cut off anywhere.
		for _, lines := range [][]string{lines, lines[:len(lines)/2], lines[len(lines)/2:]} {
			c := Find(lines)
			if c.From < 0 || c.To > len(lines) || c.From > c.To || (c.Message == "") != (c.From == c.To) || (c.Message == "") != (c.Signature() == "") || strings.Contains(c.Message, "\n") {
				t.Errorf("%q: %+v", lines, c)
			}
		}
	})
}
