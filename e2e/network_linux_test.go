package e2e_test

import (
	"bufio"
	"fmt"
	"net"
	"os"
	"os/exec"
	"testing"

	"github.com/distkit/dist/internal/cluster/network/namespaces"
	"github.com/distkit/dist/internal/testenv"
	"github.com/distkit/dist/internal/testenv/e2e"
)

// needNamespaces skips a test where nodes can have no networks of their own, unless
// it is said that they can.
func needNamespaces(t *testing.T) {
	t.Helper()
	if os.Getenv("DIST_NETWORK_ADDRESSES") == "ports" {
		t.Skip("nodes that share an address can have no networks of their own")
	}
	if err := namespaces.Try(); err != nil {
		if os.Getenv("DIST_TEST_NAMESPACES") != "" {
			t.Fatal(err)
		}
		t.Skipf("there can be no network namespaces here: %v", err)
	}
}

// TestNetworkOfPrograms has faults in the network of nodes that run a program.
func TestNetworkOfPrograms(t *testing.T) {
	testenv.NeedExtended(t)
	t.Parallel()
	for _, by := range []string{"links", "namespaces"} {
		t.Run(by, func(t *testing.T) {
			t.Parallel()
			if by == "namespaces" {
				needNamespaces(t)
			}
			e2e.NewRun(t, e2e.Programs, "DIST_NETWORK_FAULTS="+by, "-test.run=^TestNetwork(Cut|Isolated|OneWay|Reset|Sever|Data)$", "-test.v").Check(t, 0,
				`--- PASS: TestNetworkCut`, `--- PASS: TestNetworkIsolated`, `--- PASS: TestNetworkOneWay`, `--- PASS: TestNetworkReset`, `--- PASS: TestNetworkSever`, `--- PASS: TestNetworkData`,
				`network faults by `+by)
		})
	}
}

// A hostService answers lines at this machine's 127.0.0.1.
func hostService(t *testing.T) (addr string) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { l.Close() })
	go func() {
		for {
			c, err := l.Accept()
			if err != nil {
				return
			}
			go func() {
				defer c.Close()
				for in := bufio.NewScanner(c); in.Scan(); {
					fmt.Fprintln(c, "the host's", in.Text())
				}
			}()
		}
	}()
	return l.Addr().String()
}

// TestHostPorts has nodes in networks of their own reach what this process has on
// the loopback interface, where that is asked for.
func TestHostPorts(t *testing.T) {
	testenv.NeedExtended(t)
	t.Parallel()
	needNamespaces(t)
	there := hostService(t)
	_, port, _ := net.SplitHostPort(there)
	nobody, err := net.ListenUDP("udp4", &net.UDPAddr{IP: net.IPv4(127, 0, 0, 1)}) // and no TCP
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { nobody.Close() })
	env := fmt.Sprintf("DIST_NETWORK_HOST_PORTS=[%s,%d] HOST_THERE=%s HOST_NOBODY=%s ", port, nobody.LocalAddr().(*net.UDPAddr).Port, there, nobody.LocalAddr())
	for _, test := range []struct {
		name   string
		of     *e2e.Binary
		env    string
		status int
		want   []string
	}{
		{"nodes of the test binary", e2e.Suite, env + "DIST_NETWORK_FAULTS=namespaces", 0, []string{`network faults by namespaces`}},
		{"programs", e2e.Programs, env + "DIST_NETWORK_FAULTS=namespaces", 0, []string{`network faults by namespaces`}},
		{"nodes of the test binary, by links", e2e.Suite, env + "DIST_NETWORK_FAULTS=links", 0, []string{`network faults by links`}},
		{"programs, by links", e2e.Programs, env + "DIST_NETWORK_FAULTS=links", 0, []string{`network faults by links`}},
		{"not asked for", e2e.Suite, "DIST_NETWORK_FAULTS=namespaces HOST_THERE=" + there, 1, []string{`connection refused`}},
		{"no port", e2e.Suite, "DIST_NETWORK_FAULTS=namespaces DIST_NETWORK_HOST_PORTS=[0] HOST_THERE=" + there, 1,
			[]string{`DIST-CONFIG-INVALID`, `DIST_NETWORK_HOST_PORTS has an element 1 that is 0; it must be an integer from 1 to 65535`}},
	} {
		t.Run(test.name, func(t *testing.T) {
			t.Parallel()
			e2e.NewRun(t, test.of, test.env, "-test.run=^TestNetworkHost$", "-test.v").Check(t, test.status, test.want...)
		})
	}
}

// TestAutoFaults has faults be made where links cannot be had, because a process
// sees no descriptors, and where nothing can.
func TestAutoFaults(t *testing.T) {
	testenv.NeedExtended(t)
	t.Parallel()
	const noLinks = "mount -t tmpfs none /proc/$$/fd && "
	const as = `exec "$0" "$@"`
	within := func(script string, args ...string) *exec.Cmd {
		return exec.Command("unshare", append([]string{"--user", "--map-root-user", "--mount", "sh", "-c", script}, args...)...)
	}
	probe := within(noLinks+as, "true")
	if out, err := probe.CombinedOutput(); err != nil {
		t.Skipf("what cannot be had here cannot be taken away: %v\n%s", err, out)
	}
	run := func(t *testing.T, of *e2e.Binary, script, tests string) *e2e.Run {
		bin, err := of.Path()
		if err != nil {
			t.Fatal(err)
		}
		r := e2e.Prepare(t, "DIST_NETWORK_FAULTS=auto", within(script+as, bin, "-test.run=^"+tests+"$", "-test.v"))
		r.Cmd.Dir = of.Dir()
		return r
	}
	t.Run("namespaces", func(t *testing.T) {
		needNamespaces(t)
		const told = `network faults by namespaces \(links: on this system, dist cannot tell which process a connection comes from\)`
		run(t, e2e.Programs, noLinks, "TestNetwork(Cut|Isolated)").Check(t, 0, told, `--- PASS: TestNetworkCut `, `--- PASS: TestNetworkIsolated `)
		run(t, e2e.Suite, noLinks, "TestNetworkSeen").Check(t, 0, told)
	})
	t.Run("nothing", func(t *testing.T) {
		const none = "echo 0 >/proc/sys/user/max_net_namespaces && "
		run(t, e2e.Programs, none+noLinks, "TestNetworkCut").Check(t, 1,
			`!network faults by`, `partition .*: a fault between nodes is unsupported here: .*"namespaces", and the nodes' network namespaces could not be created: .*no space left on device.*; nor by links: on this system, dist cannot tell which process a connection comes from`)
	})
}
