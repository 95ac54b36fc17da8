// Package relay carries TCP and UDP between this machine and a container's network namespace, over
// the container's standard input and output.
//
// That stream is the only way into a container that every daemon offers. A rootless daemon, or one in a virtual machine, has
// networks that this machine cannot reach, and a firewall such as ufw keeps containers from reaching this machine.
//
// The inner end ([Serve]) runs in the container, and the outer end ([Connect]) in the engine. Each
// listens at the addresses of its own routes, and has the other end dial their targets. Streams and
// datagrams name a route by its index, so neither end can make the other dial anything else.
package relay
