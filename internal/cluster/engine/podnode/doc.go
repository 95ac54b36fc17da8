// Package podnode starts remote nodes, in Kubernetes pods.
//
// # The agent
//
// The first process in each pod is the test binary, run again as an agent (agent.go). A [Provider] creates the pod,
// copies the binary into it, and returns one stream to the agent. So both sides always have the same version, and
// an image needs to contain no part of dist. The agent starts nodes as the test process does on its own machine,
// with package [github.com/distkit/dist/internal/cluster/engine/process]. When the stream closes, the agent exits, and so do
// all processes of the pod. The stream carries a heartbeat every 10 seconds. The agent's output on the stream ends
// up in the pod's log, so it is encrypted (cipher.go).
//
// Many streams are multiplexed over that stream (internal/sys/mux). The first is a control channel, which carries
// the requests in protocol.go. Each node of the test binary has a stream for its own control channel, whose frames
// the agent relays. A node's output is streamed to a file of the test process as it is printed.
//
// Programs, and the files in their copy setting, are sent to a pod when the first node there needs them, and are
// identified by their hash.
//
// # The network
//
// Nodes have the loopback addresses that they would have on one machine, so an address refers to the same node
// everywhere. Each pod has a proxy, called a link, for every node of a cluster (mesh.go), from package
// [github.com/distkit/dist/internal/cluster/network/links]. Behind the link to a node in another pod is a forwarder, which
// connects to that pod's agent: from the test process through the stream, and from another pod directly,
// authenticated by a secret of the run.
//
// Faults are injected at the end that opens a connection, so that each is applied only once.
//
// # Scaling
//
// A node costs what it costs on one machine. Beyond that, with N nodes of Q ports each in P pods:
//
//   - The test process has one stream for each pod. For each node it has 2·Q listeners and a log
//     file.
//   - Each agent has listeners for all N nodes, and a forwarder for each node in another pod. With
//     300 nodes of one port, an agent uses 1400 descriptors and 39 MB; with no nodes it uses 11 MB.
//   - The only connections between pods are the nodes' own, plus one for each pair of pods that
//     exchange datagrams.
//   - Starting a node takes one request. A network fault takes one request for each pod. If the
//     fault cuts off whole groups, the size of that request does not depend on N (areas.go). Only
//     the test process holds the fault as a map of N² pairs.
//   - When a cluster is created, each agent receives the list of all nodes: N·P·66 bytes in total.
//
// TestControlTraffic simulates the load on the test process, with pods that start nothing, so it
// needs only one machine:
//
//	go test ./internal/cluster/engine/podnode -v -run=ControlTraffic -args -scale=6300
//
// Creating a cluster of 6300 nodes in 394 pods takes 165 MB and 5 s of CPU time. Starting its nodes
// takes 1 MB and 2 s.
//
// For ten thousand nodes in 625 pods, that extrapolates to 400 MB and 15 s. The agents do not scale as well: at 93
// kB for each node of the cluster, each agent needs 1 GB and 45,000 descriptors, which is more than its own 16
// nodes need. So the first limit is P·N·Q. To raise it, an agent would have to listen once per port, on all
// addresses, and identify the target node from a connection's local address. The next limit is a partition, whose
// 50 million pairs take 5 GB in the test process.
package podnode
