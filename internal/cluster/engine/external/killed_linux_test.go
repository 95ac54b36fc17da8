package external

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/distkit/dist/internal/sys/host"
)

// envDiary makes this binary the program of an engine, which writes what it does to a file.
const envDiary = "PLUGIN_TEST_DIARY"

func init() {
	if file := os.Getenv(envDiary); file != "" && os.Getpid() != atoi(os.Getenv(envDiary+"_OF")) {
		Main("diary", func(context.Context, string) (Backend, error) {
			if diary(file).write("begins") == 2 {
				select {} // until it is given up
			}
			return diary(file), nil
		})
		os.Exit(0)
	}
}

func atoi(s string) (n int) {
	fmt.Sscan(s, &n)
	return n
}

type diary string

func (d diary) write(line string) (lines int) {
	f, err := os.OpenFile(string(d), os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600)
	if err != nil {
		panic(err)
	}
	defer f.Close()
	fmt.Fprintln(f, line)
	return len(d.read())
}

func (d diary) read() []string {
	text, _ := os.ReadFile(string(d))
	return strings.Fields(string(text))
}

func (d diary) Close() error {
	d.write("removes")
	return nil
}

// TestKilledAtTheEnd closes an engine whose program was killed, while the next program is starting. What the first program has
// left must still be removed.
func TestKilledAtTheEnd(t *testing.T) {
	self, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	dir := t.TempDir()
	d := diary(filepath.Join(dir, "diary"))
	t.Setenv(envDiary, string(d))
	t.Setenv(envDiary+"_OF", fmt.Sprint(os.Getpid()))
	t.Setenv("DIST_ENGINE_DIARY", self)
	e := New("diary", func() (string, error) { return dir, nil })
	if _, err := e.open(t.Context()); err != nil {
		t.Fatal(err)
	}
	kill := func() {
		for _, pid := range host.Children(os.Getpid()) {
			if strings.Join(host.Arguments(pid), " ") == self {
				syscall.Kill(pid, syscall.SIGKILL)
			}
		}
	}
	defer kill()
	kill()
	for end := time.Now().Add(20 * time.Second); len(d.read()) < 2 && time.Now().Before(end); {
		time.Sleep(time.Millisecond)
	}
	if err := e.Close(); err != nil {
		t.Error(err)
	}
	if got := strings.Join(d.read(), " "); !strings.HasSuffix(got, "begins begins begins removes") {
		t.Errorf("the programs have done this: %s", got)
	}
}
