//go:build linux && (amd64 || arm64)

package simulation

import (
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

func TestSecretsStayOutOfFiles(t *testing.T) {
	for _, mode := range []string{"on", "off"} {
		t.Run(mode, func(t *testing.T) {
			p := newProject(t, searches)
			env := func(secret string) string {
				return "DIST_EXPLORE_SHRINK=5m DIST_SIMULATE=" + mode + " WAY=" + secret + " API_KEY=OfTest" + secret
			}
			const secret = "QxLmRtVb"
			p.run("TestSecrets", env(secret)+" DIST_EXPLORE=5m", 1, `found a failure`, `!`+secret)
			var masked []string
			filepath.WalkDir(p.dir, func(name string, _ fs.DirEntry, _ error) error {
				text, _ := os.ReadFile(name)
				if strings.Contains(string(text), secret) {
					t.Errorf("%s has a secret:\n%s", name, text)
				} else if regexp.MustCompile(`app:\*\*\*\d*@`).Match(text) {
					masked = append(masked, filepath.Base(name))
				}
				return nil
			})
			wantText(t, []byte(strings.Join(masked, " ")), `events.jsonl`, `merged.log`, `trial.log`, `plan.json`, `client-1.log`, `[0-9a-f]{8}.json`)

			plan := p.plans()[0]
			text, _ := os.ReadFile(plan)
			if err := os.WriteFile(plan, []byte(strings.Replace(string(text), "{", `{"known": "for now",`, 1)), 0o600); err != nil {
				t.Fatal(err)
			}
			p.run("TestSecrets/"+strings.TrimSuffix(filepath.Base(plan), ".json"), env("Zc1NwK4d"), 0, `is a known failure`, `!has no choice`)
		})
	}
}
