// Package noproxy exempts addresses from the web proxy that an environment names.
//
// The usual no_proxy=localhost,127.0.0.1 does not cover the other loopback addresses, which nodes have. Each host is listed
// singly, because Python's urllib, wget and older versions of curl do not understand address ranges.
package noproxy

import (
	"cmp"
	"net"
	"slices"
	"strings"
)

// IsProxy reports whether a variable with this name selects a proxy.
func IsProxy(name string) bool {
	return slices.ContainsFunc([]string{"http_proxy", "https_proxy", "all_proxy", "grpc_proxy"}, func(proxy string) bool {
		return strings.EqualFold(name, proxy)
	})
}

// Exempt returns the variables to set on top of env, as NAME=VALUE, so that clients connect directly to the host:port
// addresses that addrs returns. If env names no proxy, there are none, and addrs is not called.
func Exempt(env []string, addrs func() []string) (set []string) {
	proxied := false
	lists := make(map[string]string)
	for _, v := range env {
		switch name, value, _ := strings.Cut(v, "="); name {
		case "no_proxy", "NO_PROXY", "no_grpc_proxy":
			lists[name] = value
		default:
			proxied = proxied || value != "" && IsProxy(name)
		}
	}
	if !proxied {
		return nil
	}
	var hosts []string
	for _, addr := range addrs() {
		if host, _, _ := net.SplitHostPort(addr); host != "" {
			hosts = append(hosts, host)
		}
	}
	slices.Sort(hosts)
	extend := func(name, list string) {
		entries := strings.FieldsFunc(list, func(r rune) bool { return r == ',' })
		for _, host := range hosts {
			if list != "*" && !slices.Contains(entries, host) { // to curl and Python, * is a wildcard only by itself
				entries = append(entries, host)
			}
		}
		set = append(set, name+"="+strings.Join(entries, ","))
	}
	// curl and Python prefer the lowercase name and Go the uppercase one, and each falls back to the other.
	extend("no_proxy", cmp.Or(lists["no_proxy"], lists["NO_PROXY"]))
	extend("NO_PROXY", cmp.Or(lists["NO_PROXY"], lists["no_proxy"]))
	if list, ok := lists["no_grpc_proxy"]; ok { // gRPC's C core then ignores no_proxy
		extend("no_grpc_proxy", list)
	}
	return set
}
