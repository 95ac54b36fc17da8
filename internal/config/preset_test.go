package config_test

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"reflect"
	"strings"
	"testing"

	"github.com/distkit/dist/internal/config"
	"github.com/distkit/dist/internal/config/preset"
	"github.com/distkit/dist/internal/text/secret"
)

func loadWithPresets(t *testing.T, text string, names ...string) *config.Config {
	t.Helper()
	file := filepath.Join(t.TempDir(), config.FileName)
	if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	t.Setenv("DIST_CONFIG", file)
	c, err := config.Load("", config.Presets(names...))
	if err != nil {
		t.Fatal(err)
	}
	return c
}

func TestPresetsAreSections(t *testing.T) {
	for _, name := range preset.Names() {
		builtIn := loadWithPresets(t, "", name, "other")
		if len(builtIn.Programs) != 1 || builtIn.Warnings != nil {
			t.Errorf("%s: got the programs %v and the warnings %q", name, builtIn.Programs, builtIn.Warnings)
		}
		for _, text := range []string{string(preset.Text(name)), "[program." + name + "]\nlike = '" + name + "'"} {
			if own := loadWithPresets(t, text); !reflect.DeepEqual(own.Programs, builtIn.Programs) {
				t.Errorf("this differs from the preset:\n%s", text)
			}
		}
	}
}

func TestOwnSectionWinsOverPreset(t *testing.T) {
	t.Setenv("DIST_PROGRAM_NATS_URL", "tls://a")
	c := loadWithPresets(t, `
[program.redis]
command = ["valkey-server"]
[program.db]
like = "postgres"
args = ["--fsync=off"]
[attach.etcd]
nodes = [{ client = "a:1" }]
`, preset.Names()...)
	if p := c.Programs["redis"]; p.Ports != nil || c.Programs["etcd"] != nil {
		t.Errorf("a preset was added to the file's own section: %+v", c.Programs)
	}
	if p := c.Programs["db"]; p.Command[0] != "postgres" || len(p.Args) != 1 || c.Programs["nats"].URL != "tls://a" {
		t.Errorf("a change to a preset is lost: %+v", c.Programs)
	}
}

// TestPresetsHavePasswords also checks that a section with its own env still gets the variable that has the password.
func TestPresetsHavePasswords(t *testing.T) {
	addr := map[string]string{"client": "127.0.0.1:1"}
	view := config.View{Nodes: []config.NodeView{{Name: "node-1", Dir: t.TempDir(), Listen: addr, Addr: addr}}}
	for name, variable := range map[string]string{
		"postgres": "PGPASSWORD", "mariadb": "MYSQL_PWD", "redis": "REDISCLI_AUTH", "nats": "NATS_PASSWORD", "rabbitmq": "RABBITMQ_DEFAULT_PASS",
	} {
		x, err := loadWithPresets(t, "[program.db]\nlike = '"+name+"'\nenv = { TZ = 'UTC' }").Programs["db"].Expand(view)
		if err != nil {
			t.Fatal(err)
		}
		password := x.Env[variable]
		if len(password) < 20 || !strings.Contains(x.URL, ":"+password+"@") || x.Env["TZ"] != "UTC" {
			t.Errorf("%s has the URL %s, and the variables %q", name, x.URL, x.Env)
		}
		if commands := fmt.Sprint(x.Command, x.Args, x.Init); strings.Contains(commands, password) {
			t.Errorf("other users can read the password of %s: %s", name, commands)
		}
		if got := secret.Mask(password); got != secret.Placeholder {
			t.Errorf("the password of %s is masked as %s", name, got)
		}
	}
}

// The nats command needs NATS_USER as well as NATS_PASSWORD.
func TestNATSNamesItsUser(t *testing.T) {
	addr := map[string]string{"client": "127.0.0.1:1"}
	view := config.View{Nodes: []config.NodeView{{Name: "node-1", Dir: t.TempDir(), Listen: addr, Addr: addr}}}
	x, err := loadWithPresets(t, "", "nats").Programs["nats"].Expand(view)
	if err != nil {
		t.Fatal(err)
	}
	if want := "nats://" + x.Env["NATS_USER"] + ":" + x.Env["NATS_PASSWORD"] + "@127.0.0.1:1"; x.URL != want {
		t.Errorf("the URL is %s, but the variables amount to %s", x.URL, want)
	}
}

func TestPostgresTakesAnInstalledLocale(t *testing.T) {
	command := loadWithPresets(t, "", "postgres").Programs["postgres"].Init[0]
	if _, err := exec.LookPath(command[0]); err != nil {
		t.Skip(err)
	}
	const machine = `
locale() { printf '%s\n' $INSTALLED; }
initdb() {
	for name in $INSTALLED; do
		case "$* " in *"--lc-ctype=$name "*) echo $name; return; esac
	done
	return 1
}
`
	for installed, want := range map[string]string{
		"C de_DE.utf8 C.UTF-8": "C.UTF-8",
		"C de_DE.utf8":         "de_DE.utf8",
		"C":                    "C",
		"":                     "", // initdb always fails
	} {
		cmd := exec.CommandContext(t.Context(), command[0], command[1], machine+command[2])
		cmd.Env = append(os.Environ(), "INSTALLED="+installed, "PGPASSWORD=made-up")
		out, err := cmd.Output()
		if got := strings.TrimSpace(string(out)); got != want || (err != nil) != (want == "") {
			t.Errorf("with the locales %q: got %q, %v, want %q", installed, got, err, want)
		}
	}
}
