package repo_test

import (
	"encoding/json"
	"strings"
	"testing"

	"github.com/distkit/dist/internal/text/platform"
)

// .ci/devcontainer tests the manual's line, so the dev container has to be the same.
func TestDevContainer(t *testing.T) {
	t.Chdir(root)
	var container struct {
		Image   string
		RunArgs []string

		WorkspaceMount, WorkspaceFolder string
	}
	if err := json.Unmarshal([]byte(readFile(t, ".devcontainer/devcontainer.json")), &container); err != nil {
		t.Fatal(err)
	}
	if container.WorkspaceMount != "source=${localWorkspaceFolder},target=/src,type=bind" || container.WorkspaceFolder != "/src" {
		t.Errorf("the container mounts %q and works in %q, but the manual's paths are in /src", container.WorkspaceMount, container.WorkspaceFolder)
	}
	line := "docker run --rm -it " + strings.Join(container.RunArgs, " ") + ` -v "${PWD}:/src" -w /src ` + container.Image + "\n"
	if !strings.Contains(readFile(t, platform.Page), line) {
		t.Errorf("%s lacks the line %q", platform.Page, line)
	}
}
