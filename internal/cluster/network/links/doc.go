// Package links makes network faults by proxies, without privileges and without
// help of the system. Package
// [github.com/distkit/dist/internal/cluster/network/namespaces] is the other way to make
// them.
//
// Links need Linux with /proc. The default, faults = "auto", selects links
// wherever they work. To allow nothing else, write in distributed.toml:
//
//	[network]
//	faults = "links"
//
// # How it works
//
// Each port of each node has two addresses. The node binds one of them
// (ListenAddr, or {{.Listen "PORT"}} in the arguments of a program). Others
// dial the other one (Addr). There a proxy in the test's process listens, for
// TCP and UDP, and passes everything on to the node. So a node must not bind
// its Addr.
//
// The proxy has to know which node a connection comes from. The source address
// does not say so, because on loopback all connections come from 127.0.0.1. So
// the proxy asks the kernel which socket is at the other end, and /proc which
// process has that socket open. A node is the process that dist has started and
// all of its descendants. The proxy asks when a fault depends on the
// answer, once for all connections there are. It need not ask /proc about a
// connection that a traced node opens during a fault.
//
// Some connections are treated differently:
//
//   - Connections of the test itself, and of processes that dist has not started,
//     are the client's, and have only the faults of its links. A new one needs only
//     the direction towards the node. Probes and the nodes of other clusters have
//     no faults.
//   - If /proc hides the descriptors of a node, as it does for a setuid program,
//     a connection without a visible owner fails the test.
//   - If the process has closed its connection before the proxy could look,
//     nobody knows where the connection comes from. Such a connection is cut
//     wherever any node is cut off from its destination, and is never delayed.
//     Otherwise it counts as the client's, unless a node has just dialled there.
//
// A node that dials what another node binds, instead of its Addr, goes past the
// proxy, whether or not the port is declared. If a fault applies to the two
// nodes, that fails the test. Each change of the faults looks for open
// connections of this kind. Brief ones, and datagrams from unconnected sockets,
// are found by tracing the node: see [Network.Prepare].
//
// # Connections
//
// A proxy holds bytes up and never loses them, unless the link was severed or
// the sender lost power behind a cut. After a cut, both ends see what they would
// see after a network failure: TCP has sent again what had not arrived.
//
//   - An open connection across a cut stays open and hangs. What is sent
//     meanwhile arrives after Heal. The end of a connection does not cross the
//     cut either: neither side learns that the other one has closed it or was
//     killed.
//   - TCP keep-alives are answered across a cut, and fail across a severed link.
//   - A power failure behind a cut leaves the other end half-open. After Heal,
//     its first write or keep-alive probe gets a reset.
//   - A dial across a cut waits, and completes at the heal.
//   - A cut in one direction lets bytes in the other direction arrive. A new
//     connection needs both directions.
//   - Bytes that had left the proxy before a cut are in the receiver's buffer
//     and count as arrived.
//   - A delay holds for each direction that was asked for, and a dial takes
//     both. At most 4 MiB are under way at once. With a bandwidth, it is
//     what arrives in the time of the delay and 50 ms more, if that is less.
//     Then the sender has to wait.
//   - A bandwidth is that of each connection.
//   - When a delay or a bandwidth ends, what is under way arrives at once.
//   - A reset is told to both ends.
//   - A dial to a node that is down is refused. So is a traced node's dial to a
//     port at which nothing listens; that of another process is accepted and
//     then reset.
//   - The remote address that a node sees has the dialler's host and a port of
//     the proxy. The host that a node binds appears as that of its Addr. To or
//     from a container, the host is the proxy's, too.
//
// A listener learns who dials only from the accepted socket, which is too late. So while a cut or a delay concerns its node, it drops
// every SYN, and the proxy completes each handshake itself when that is due: see dials_linux.go. A dial that is to be refused meanwhile
// fails with a reset, unless it is traced. The sockets of containers and pods are out of sight, so their dials are accepted at once,
// and their data waits. Package inject logs that limit.
//
// # Datagrams
//
// Cuts, delays and bandwidths hold for datagrams, too. A datagram that cannot
// pass is lost.
//
//   - What a node sends from the socket that it binds for a port comes from its
//     Addr. Receivers can answer to that address, or to the address that the
//     node advertises. A gossip protocol only has to bind ListenAddr and to
//     advertise Addr.
//   - What a node sends from any other socket comes from a port that the proxy
//     has opened on the node's address, as with a router that translates
//     addresses. Answers arrive until two minutes after the last datagram.
//     There are at most 256 such ports. For a further one, the port that was
//     idle for the longest time is closed.
//   - Datagrams across a cut are lost. They do not arrive after Heal. That
//     includes datagrams that are being delayed.
//   - A loss of 0.3 loses each datagram with a probability of 30 %. It is
//     refused as long as no node has a UDP socket at one of its ports and none
//     has sent a datagram to one. Connections lose nothing, since a loss would
//     only make them slow, as a delay does.
//   - A seed decides which datagrams are lost: the first, second and third
//     after the call, from one node to another. The test's log has the seed.
//     With DIST_SEED set to it, the same datagrams are lost again, as far as
//     the nodes send the same.
//   - A delay or a bandwidth keeps the order. What exceeds the limit for
//     connections above is lost.
//   - A bandwidth is that of each pair of sockets.
//   - If nobody receives at an address, the sender is not told: there is no
//     "connection refused".
//   - A reset has nothing to end.
//
// # File descriptors
//
// The proxies need descriptors of the test's process, two for each connection. If
// there is none left, a connection waits for a second and is then reset, and a
// datagram is lost. The next fault reports that, or the end of the test, and fails
// the test. Raise the limit of open files
// (ulimit -n).
package links
