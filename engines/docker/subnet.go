package main

import (
	"encoding/binary"
	"iter"
	"math/bits"
	"math/rand/v2"
	"net/netip"
	"slices"
	"strconv"
	"strings"
)

// freeSubnets yields private /24 subnets that no route covers, in random order within each /16.
//
// Docker gives whole /16s of 172.16/12 to networks without a chosen subnet, starting with the first, and Amazon's machines are
// in the last. So our subnets begin with the second to last. The ranges in 10/8 and 192.168/16 are a fallback for a VPN that
// takes all of 172.16/12.
func freeSubnets(routes []netip.Prefix) iter.Seq[netip.Prefix] {
	var blocks [][2]byte
	for second := byte(30); second >= 16; second-- {
		blocks = append(blocks, [2]byte{172, second})
	}
	blocks = append(blocks, [2]byte{10, 213}, [2]byte{192, 168})
	return func(yield func(netip.Prefix) bool) {
		for _, block := range blocks {
			for _, i := range rand.Perm(256) {
				subnet := netip.PrefixFrom(netip.AddrFrom4([4]byte{block[0], block[1], byte(i), 0}), 24)
				if !slices.ContainsFunc(routes, subnet.Overlaps) && !yield(subnet) {
					return
				}
			}
		}
	}
}

// parseRoutes returns the destinations in the text of /proc/net/route. It leaves out those wider
// than any private range: the default route, and the halves that a VPN overrides it with.
func parseRoutes(table string) (all []netip.Prefix) {
	for line := range strings.Lines(table) {
		f := strings.Fields(line) // Iface Destination Gateway Flags RefCnt Use Metric Mask …
		if len(f) < 8 {
			continue
		}
		destination, err1 := strconv.ParseUint(f[1], 16, 32)
		mask, err2 := strconv.ParseUint(f[7], 16, 32)
		size := bits.OnesCount32(uint32(mask))
		if err1 != nil || err2 != nil || size < 8 {
			continue
		}
		var addr [4]byte
		binary.NativeEndian.PutUint32(addr[:], uint32(destination))
		all = append(all, netip.PrefixFrom(netip.AddrFrom4(addr), size))
	}
	return all
}
