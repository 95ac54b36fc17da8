package relay

import (
	"fmt"
	"net"
	"net/netip"

	"golang.org/x/sys/unix"
)

// addAliases adds addresses to the interface that has own.
func addAliases(own netip.Addr, aliases []netip.Addr) error {
	if len(aliases) == 0 {
		return nil
	}
	name, err := interfaceOf(own)
	if err != nil {
		return err
	}
	fd, err := unix.Socket(unix.AF_INET, unix.SOCK_DGRAM|unix.SOCK_CLOEXEC, 0)
	if err != nil {
		return err
	}
	defer unix.Close(fd)
	for i, alias := range aliases {
		request, err := unix.NewIfreq(fmt.Sprintf("%s:%d", name, i))
		if err != nil {
			return err
		}
		// Setting an address also sets the netmask of its class, which would cover other networks.
		request.SetInet4Addr(alias.AsSlice())
		if err = unix.IoctlIfreq(fd, unix.SIOCSIFADDR, request); err == nil {
			request.SetInet4Addr([]byte{255, 255, 255, 255})
			err = unix.IoctlIfreq(fd, unix.SIOCSIFNETMASK, request)
		}
		if err != nil {
			return fmt.Errorf("add the address %v to %s, which needs the capability NET_ADMIN: %w", alias, name, err)
		}
	}
	return nil
}

func interfaceOf(addr netip.Addr) (string, error) {
	all, err := net.Interfaces()
	if err != nil {
		return "", err
	}
	for _, i := range all {
		addrs, _ := i.Addrs()
		for _, a := range addrs {
			if p, err := netip.ParsePrefix(a.String()); err == nil && p.Addr() == addr {
				return i.Name, nil
			}
		}
	}
	return "", fmt.Errorf("no network interface has the address %v", addr)
}
