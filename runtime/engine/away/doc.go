// Package away starts nodes that are not on this machine: in pods of Kubernetes.
//
// # The agent
//
// The first process in each pod is the test binary run again, as an agent (agent.go). Whoever makes pods,
// a [Provider], hands its file over and returns one stream to it. So both sides are always of one version, and
// nothing of dist has to be in an image. The agent starts nodes as the test process does on its own machine, by package
// [github.com/distkit/dist/runtime/engine/process]. When the stream ends, the agent does, and
// with it all processes of the pod. The stream has a sign of life every 10 seconds. What the agent writes
// to it ends up in the pod's log, and is encrypted (cipher.go).
//
// Many streams share this one (internal/sys/mux). The first is a control channel, with the requests of
// protocol.go. Each node of the test binary has one for its own control channel. The agent relays
// the frames. What a node prints crosses as it is printed, into a file of the test process.
//
// Programs, and the files of their copy, are sent to a pod when the first node there needs them, and are known by their hash.
//
// # The network
//
// Nodes have the addresses that they would have on one machine, of the loopback interface, and so the same text
// means the same node everywhere. Each pod has links for all nodes of a cluster (mesh.go), by
// package [github.com/distkit/dist/runtime/network/links]. Behind the link to a node that is
// elsewhere is a forwarder, which goes on to the agent there: from the test process through the
// stream, and from another pod directly, with a secret of the run.
//
// Faults are made where a connection begins, so that each is made once.
//
// # How it grows
//
// A node costs what it costs on one machine. Beyond that, with N nodes of Q ports each in P pods:
//
//   - The test process has one stream for each pod. For each node it has 2·Q listeners and the file
//     with its log.
//   - Each agent has the listeners of all N nodes, and a forwarder for each that is elsewhere. With
//     300 nodes of one port it has 1400 descriptors and 39 MB, of which 11 MB are there without nodes.
//   - Connections between pods are those that nodes make, and one for datagrams between two pods that
//     exchange any.
//   - A start is one request. A network fault is one for each pod, of a size that does not depend on N
//     where whole groups are cut off (areas.go). Only in the test process it is a map of N² pairs.
//   - Each agent is told of all nodes when a cluster is made. That is N·P·66 bytes.
//
// TestControlTraffic simulates what the test process does, with pods that start nothing. So
//
//	go test ./runtime/engine/away -v -run=ControlTraffic -args -scale=6300
//
// needs one machine, on which 6300 nodes in 394 pods take 165 MB and 5 s of processor time to make,
// and 1 MB and 2 s to start.
//
// For ten thousand nodes in 625 pods this is 400 MB and 15 s. What does not go on like this are the
// agents: with 93 kB for each node of the cluster, each needs 1 GB and 45,000 descriptors, which is
// more than its own 16 nodes. So the first limit is P·N·Q. To move it, an agent has to listen once for each
// port, at all addresses, and to learn from a connection's own address which node it is for. Then the limit is
// the partition, whose 50 million pairs take 5 GB in the test process.
package away
