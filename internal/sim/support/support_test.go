package support

import (
	"errors"
	"strings"
	"testing"

	"github.com/distkit/dist/internal/config"
)

// matches reports whether err contains want. An empty want matches only nil.
func matches(err error, want string) bool {
	if want == "" {
		return err == nil
	}
	return err != nil && strings.Contains(err.Error(), want)
}

func TestPlatform(t *testing.T) {
	for _, test := range []struct{ goos, goarch, version, want string }{
		{"linux", "amd64", "go1.26.8", ""},
		{"linux", "amd64", "go1.27rc1", ""},
		{"linux", "amd64", "go1.28rc1", ""},
		{"linux", "amd64", "go1.28.0", ""},
		{"linux", "amd64", "go1.26.8 X:jsonv2", ""},
		{"linux", "amd64", "go1.26.8-X:jsonv2", ""},
		{"linux", "amd64", "go1.25.3", "not go1.25.3: set GOTOOLCHAIN"},
		{"linux", "amd64", "go1.260", "not go1.260: set GOTOOLCHAIN"},
		{"linux", "amd64", "devel", "not devel: set GOTOOLCHAIN"},
		{"linux", "arm64", "go1.26.8", ""},
		{"linux", "riscv64", "go1.26.8", "not linux/riscv64"},
		{"darwin", "amd64", "go1.26.8", "not darwin/amd64"},
	} {
		if err := Platform(test.goos, test.goarch, test.version); !matches(err, test.want) || errors.Is(err, ErrPlatform) != (err != nil) {
			t.Errorf("Platform(%q, %q, %q) = %v, want %q", test.goos, test.goarch, test.version, err, test.want)
		}
	}
}

func TestProgram(t *testing.T) {
	for _, test := range []struct {
		program config.Program
		want    string
	}{
		{config.Program{Package: "./kv"}, ""},
		{config.Program{Package: "./kv", Ready: config.Ready{HTTP: "client"}}, ""},
		{config.Program{Name: "kv", Command: []string{"kv"}}, "program kv cannot be simulated, because it is a command"},
		{config.Program{Image: "redis"}, "container"},
		{config.Program{Package: "./kv", Image: "debian"}, "container"},
		{config.Program{Package: "example.com/kv@v1.2.3"}, "@v1.2.3"},
		{config.Program{Package: "./kv", Failpoints: true}, "failpoints"},
		{config.Program{Package: "./kv", Init: [][]string{{"true"}}}, "init commands"},
		{config.Program{Package: "./kv", Ready: config.Ready{Exec: []string{"true"}}}, "probed"},
		{config.Program{Package: "./kv", Ready: config.Ready{HTTPS: "client"}}, "probed"},
	} {
		if err := Program(&test.program); !matches(err, test.want) {
			t.Errorf("Program(%+v) = %v, want %q", test.program, err, test.want)
		}
	}
}
