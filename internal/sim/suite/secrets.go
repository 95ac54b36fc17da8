package suite

import (
	"bytes"
	"cmp"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/distkit/dist/internal/sys/goflags"
	"github.com/distkit/dist/internal/text/secret"
)

// This file finds the secrets that tests load themselves. A trial reports the variables that it sets. But not each package has a trial
// in each run, so the files that such variables usually come from are read too.

// dotenvFiles has the variables in the files such as .env, as NAME=VALUE, by directory.
type dotenvFiles map[string][]string

// maxDotenv is the size in bytes beyond which a file is something else.
const maxDotenv = 1 << 20

// in returns the variables for one directory.
func (d dotenvFiles) in(dir string) []string {
	if env, isRead := d[dir]; isRead {
		return env
	}
	var env []string
	entries, _ := os.ReadDir(dir) // what this process cannot read, the tests cannot either
	for _, e := range entries {
		if !strings.HasPrefix(e.Name(), ".env") && !strings.HasSuffix(e.Name(), ".env") {
			continue
		}
		name := filepath.Join(dir, e.Name())
		if info, err := os.Stat(name); err != nil || !info.Mode().IsRegular() || info.Size() > maxDotenv {
			continue
		}
		text, _ := os.ReadFile(name)
		for line := range strings.Lines(string(text)) {
			variable, value, _ := strings.Cut(strings.TrimPrefix(strings.TrimSpace(line), "export "), "=")
			value, _, _ = strings.Cut(value, " #")
			env = append(env, strings.TrimSpace(variable)+"="+strings.Trim(value, ` "'`))
		}
	}
	d[dir] = env
	return env
}

// learnSecrets has the secrets masked that lie in a package's directory and above, up to the root of its module. The package's own
// path is none.
func (r *run) learnSecrets(p *Package) {
	secret.Disclose(p.Path)
	if p.Dir == "" { // go test will say that it is missing
		return
	}
	secret.Disclose(p.Dir)
	for dir, root := p.Dir, cmp.Or(goflags.Root(p.Dir), p.Dir); ; dir = filepath.Dir(dir) {
		if p.secrets = append(p.secrets, secret.Among(r.dotenv.in(dir)...)...); len(dir) <= len(root) {
			break
		}
	}
	secret.LearnValues(p.secrets...)
}

// hasOwnSecrets reports whether only the trials of a package know some secret. A run without them would show that, if real Go logs it.
// A constant of the source is no such secret.
func (r *run) hasOwnSecrets(p *Package) bool {
	own := secret.Among(slices.Collect(maps.Keys(p.inputs.settings))...)
	if len(own) == 0 {
		return false
	}
	others := append(secret.Among(r.Env...), p.secrets...)
	executable, _ := os.ReadFile(p.built.Executable)
	return slices.ContainsFunc(own, func(value string) bool {
		return !slices.Contains(others, value) && !bytes.Contains(executable, []byte(value))
	})
}
