//go:build linux && (amd64 || arm64)

package kernel

import (
	"encoding/binary"
	"fmt"
	"math"
	"syscall"

	"github.com/distkit/dist/internal/sim/kernel/netstack"
	"github.com/distkit/dist/internal/sim/kernel/unix"
)

// This file tells processes the names of their own host, and of the others.

const hostsFile = "/etc/hosts"

// configureResolver hides the machine's configuration.
func (k *Kernel) configureResolver() {
	install := func(name, text string) { k.FS.Install(name, unix.S_IFREG|0o644, []byte(text)) }
	// As on Ubuntu, localhost is not ::1. Go would send datagrams there, but listen for them at 127.0.0.1.
	install(hostsFile, "127.0.0.1 localhost\n::1 ip6-localhost ip6-loopback\n")
	install("/etc/nsswitch.conf", "hosts: files dns\n")
	install("/etc/resolv.conf", "nameserver "+netstack.NameServer.Addr().String()+"\n")
}

// NewCluster adds a host for each node of a cluster, and lists their names in /etc/hosts.
func (k *Kernel) NewCluster(names ...string) (hosts []*Host) {
	var lines []byte
	if file, errno := k.FS.Lookup(k.FS.Root, hostsFile, true); errno == 0 { // the test may have edited it
		lines = file.Tail(math.MaxInt)
	}
	k.clusters++
	for _, name := range names {
		_, _, isListed := k.Net.Lookup(name)
		h := k.NewHost(name, false)
		h.Net.Cluster = k.clusters
		hosts = append(hosts, h)
		if v4, v6, _ := k.Net.Lookup(name); !isListed {
			lines = fmt.Appendf(lines, "%v %s\n%v %s\n", v4, name, v6, name)
		}
	}
	k.FS.Install(hostsFile, unix.S_IFREG|0o644, lines)
	return hosts
}

func uname(p *Process, a Args) (int, syscall.Errno) {
	var u unix.Utsname
	copy(u.Sysname[:], "Linux")
	copy(u.Nodename[:len(u.Nodename)-1], p.Host.Net.Hostname)
	copy(u.Release[:], release)
	copy(u.Machine[:], machineName)
	*at[unix.Utsname](a[0]) = u
	return 0, 0
}

// privateAddress returns that of the caller's host, as a number.
func privateAddress(p *Process, _ Args) (int, syscall.Errno) {
	return int(binary.BigEndian.Uint32(p.Host.Net.Private().AsSlice())), 0
}
