package namespaces

import (
	"os"
	"os/exec"
	"syscall"
	"testing"

	"github.com/distkit/dist/internal/cluster/network"
)

func TestStartAsUser(t *testing.T) {
	user := &syscall.Credential{Uid: 65534, Gid: 65534}
	probe := exec.Command("id")
	probe.SysProcAttr = &syscall.SysProcAttr{Credential: user, Cloneflags: syscall.CLONE_NEWNET}
	if err := probe.Run(); err != nil {
		t.Skip("this needs root: ", err)
	}
	if err := Try(); err != nil {
		t.Skip(err)
	}
	a, err := network.New("per-node", "")
	if err != nil {
		t.Fatal(err)
	}
	defer a.Close()
	ports := []string{"a"}
	l, err := a.Lease(1, ports)
	if err != nil {
		t.Fatal(err)
	}
	defer l.Release()
	n, err := Between(1, ports, l.Addr)
	if err != nil {
		t.Fatal(err)
	}
	defer n.Close()
	cmd := exec.Command("sh", "-c", `test "$(id -u) $(id -G)" = "65534 65534"`)
	cmd.Dir, cmd.Stdout, cmd.Stderr = "/", os.Stdout, os.Stderr
	cmd.SysProcAttr = &syscall.SysProcAttr{Credential: user}
	if err := n.Host(0).Start(cmd); err != nil {
		t.Fatal(err)
	}
	if state, err := cmd.Process.Wait(); err != nil || !state.Success() {
		t.Errorf("the process has other ids: %v, %v", state, err)
	}
}
