// Package namespaces makes network faults by giving every node a network of its
// own, as a host has one. It can cut everything between two nodes, whatever
// protocol and port they use. Package
// [github.com/distkit/dist/internal/cluster/network/links] is the other way to make
// faults.
//
// The default, faults = "auto", selects namespaces where links do not work. To
// select them everywhere, write in distributed.toml:
//
//	[network]
//	faults = "namespaces"
//
// They need:
//
//   - Linux with /proc, and user namespaces or root
//   - a kernel with veth and bridge; macvlan is better
//   - for delay, bandwidth and loss, a kernel with netem
//   - an address for each node, so not addresses = "ports" in the same section
//
// "dist doctor" tries these and says what a machine has.
//
// # How it works
//
// A process called the switch makes a user namespace, and in it a network
// namespace for each node and a network between them. The switch is the test
// binary run again. It starts the nodes, as children of the test's process, as
// the same user and with no more rights. For root there is no user namespace,
// so that root keeps all rights. All of this ends with the test's process, and
// nothing of it has a name in the file system.
//
// Every node has an interface eth0 with its address. The node binds the address
// that others dial: Addr and ListenAddr are the same. Outside of these networks
// the test's process listens at the same address, for TCP and UDP, and passes
// on what comes. So the test reaches nodes at their Addr as well. That proxy is
// one of package links, and makes the faults of the client as described there. The
// sockets at the far end are made by the switch, which passes on their
// descriptors: a socket stays in the namespace that it was made in.
//
// A cut is a rule in the routing of the receiver, which drops what the sender
// sends. A fault sends probes in each direction that changes, and returns when
// they are lost, or arrive.
//
// Processes cannot change their network. So the nodes start when the test asks
// for them, and not ahead of time.
//
// # Cuts
//
//   - A cut holds for everything between two nodes, also for processes that
//     have left their node's process group. Broadcast and multicast are not cut
//     reliably; do not use them between nodes.
//   - A new connection across a cut hangs in the dial, which times out after
//     about a minute. After Heal it is made within a second, also across a
//     link that was severed.
//   - An open connection goes on when TCP sends again what was lost, at the
//     latest a second after the cut. Heal waits for that. On Linux before 6.15,
//     or if /proc/sys cannot be written, it takes about as long as the cut has
//     lasted.
//   - A connection that is cut for long ends by itself, after some four minutes
//     in which something was sent. If its process has closed the connection, it
//     ends after a minute and a half. Before Linux 6.15 the usual limits of the
//     kernel hold.
//   - A node that does not run or does not listen refuses connections of other
//     nodes. Connections of the test are reset.
//   - The remote address that a node sees is the address of the other node. If
//     the test dials, it is the node's own address.
//   - A reset tells the dialler of a reset, and the other end that the
//     connection was aborted. After Sever both ends are told that it was aborted.
//     Both need a kernel with CONFIG_INET_DIAG_DESTROY.
//
// # Delay, bandwidth and loss
//
// These are done by the kernel's netem. A route leads what is to be delayed,
// slowed down or lost to a second interface of the sender, eth1, which has a
// netem for each destination. What goes to other nodes is not affected.
//
// Most distributions have the modules sch_netem, sch_htb and cls_u32, and the
// kernel loads them by itself without privilege. If it cannot, the fault is
// refused, and the error names what is missing. Then run this as root, or use
// links:
//
//	modprobe -a sch_netem sch_htb cls_u32
//
// Compared with links:
//
//   - Everything between two nodes is affected, beginning with the handshake.
//   - A jitter is at most 4.29 s.
//   - A bandwidth is shared by all connections from one node to another, and
//     headers count.
//   - With a bandwidth, a packet has at most 10 ms' worth of it, but may always
//     have 1500 bytes. A larger datagram is sent in pieces.
//   - At most 8192 packets are under way. With a bandwidth, it is what fits
//     into the delay and 50 ms more in packets of 256 bytes, and at least 32.
//     Further packets are lost, and connections send them again.
//   - A loss of 0.3 loses each packet with a probability of 30 %, also of
//     connections. They send the packet again and get slow.
//   - Since Linux 6.7 a seed decides which packets are lost. The same ones are
//     lost again if the nodes send the same packets, acknowledgements included.
//     For connections that is hardly ever so. Before Linux 6.7 the seed in the
//     test's log has no effect.
//   - When a delay or a bandwidth ends, what is under way arrives when it would
//     have, and later packets follow. Heal waits for that, for a second more
//     than the delay at most. What has not arrived then is lost. With a delay
//     of more than a second, everything under way is lost at once.
//   - When a loss ends, Heal returns when connections that have waited for lost
//     packets go on.
//   - What was sent across a cut and is delayed is lost.
//
// The kernel may write "htb: netem qdisc … is non-work-conserving?" to its log.
// That has no consequences.
//
// # Services of this machine
//
// A node sees its own loopback interface and the other nodes. It reaches no
// name server, no internet and no database on localhost. Unix sockets with a
// path work as always. To let nodes reach services of this machine, name their
// ports:
//
//	[network]
//	host_ports = [5432]
//
// Then each node has at its own 127.0.0.1, port 5432, what this machine has
// there, for TCP and UDP. The test's process dials the service, and faults do
// not concern that connection. With links this setting is not needed.
//
//   - If nobody listens at the port, a connection is refused, as on this
//     machine. Where packet sockets cannot be had, the connection is accepted
//     and then reset. Datagrams are lost, and the sender is not told.
//   - If the service does not accept connections, the dial hangs, as on this
//     machine.
//   - A service may start and end while the nodes run.
//   - A node can listen on the same port at its own address, but not at
//     127.0.0.1 or on all addresses: "address already in use".
//   - localhost is 127.0.0.1. A node has nothing at ::1, so it does not reach a
//     service that listens only there.
//   - The service sees 127.0.0.1 as the remote address.
//   - Ports below 1024 work as others do.
//
// # Setuid programs
//
// A setuid program on a node does not change the user, unless root runs the
// test.
//
// # Tests of this package
//
// On a kernel without netem, the tests of delay, bandwidth and loss are
// skipped. testdata/netem runs them on any machine with Linux on amd64 and
// apt-get, without root. It downloads Debian's user-mode Linux, a kernel that
// is an ordinary process, and runs the tests in that kernel. Arguments are
// flags of the test binary:
//
//	internal/cluster/network/namespaces/testdata/netem -test.v -test.run Loss
package namespaces

// Backend is the name by which [network] faults chooses this one.
const Backend = "namespaces"
