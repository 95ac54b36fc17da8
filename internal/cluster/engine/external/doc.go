// Package external runs an engine as a separate program. An
// engine that needs a large library, such as a Docker client, runs this way so that the test binary
// links only this package.
//
// # The program
//
// The engine called docker is the package github.com/distkit/dist/engines/docker. Its program is
// built when the first node needs it, at the version that the tests' module requires, or else at
// the tests' version of dist. DIST_ENGINE_DOCKER names an executable to use instead.
//
// The program runs in its own session, so signals from the terminal do not reach it. It removes
// everything that it created when the test process exits for any reason. Once it has containers, it
// also removes the leftovers of earlier runs whose engines were killed. For that purpose, it labels
// each resource with the directory of its run, which stays locked while the run is alive.
//
// # The protocol
//
// An engine calls [Main], which implements its side. The two sides refuse each other unless they
// have the same version of the protocol.
//
// Standard input is a Unix stream socket, used in both directions. Each side first sends a
// handshake: a two-byte length (big endian), followed by JSON:
//
//	test    {"protocol": 2, "module": "v1.2.3", "run": "/tmp/dist-…"}
//	engine  {"protocol": 2, "module": "v1.2.3", "refused": {"code": "…", "text": "…"}}
//
// Frames follow, as package [github.com/distkit/dist/internal/cluster/wire] describes them. The test side
// sends the requests whose names begin with "engine.", and the engine sends the requests that begin
// with "test.". Their bodies are the structs in protocol.go and services.go, in CBOR, as maps keyed
// by field name. Each response is a map with the key Value, and the key Problem if the request failed.
//
// Descriptor 3 is a second socket. The engine uses it to pass the streams of pods and connections
// to containers, by SCM_RIGHTS, each with a message: four bytes of length (native endian) and the
// JSON {"stream": 1}.
//
// When the socket is closed, the engine removes everything that it created, and exits. If it exits
// earlier, or fails to create a pod, the diagnosis includes its standard error.
package external
