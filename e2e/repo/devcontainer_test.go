package repo

import (
	"encoding/json"
	"os"
	"strings"
	"testing"

	"github.com/distkit/dist/internal/text/platform"
)

// .ci/devcontainer tests the manual's line, so the dev container has to be the same.
func TestDevContainer(t *testing.T) {
	text, err := os.ReadFile("../../.devcontainer/devcontainer.json")
	if err != nil {
		t.Fatal(err)
	}
	var container struct {
		Image   string
		RunArgs []string
	}
	if err := json.Unmarshal(text, &container); err != nil {
		t.Fatal(err)
	}
	line := "docker run --rm -it " + strings.Join(container.RunArgs, " ") + ` -v "${PWD}:/src" -w /src ` + container.Image + "\n"
	if page, err := os.ReadFile("../../" + platform.Page); err != nil || !strings.Contains(string(page), line) {
		t.Errorf("%s lacks the line %q: %v", platform.Page, line, err)
	}
}
