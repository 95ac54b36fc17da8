// Package plugin starts nodes by a program beside the test binary: an engine that needs a large
// library, such as a client of Docker. The test binary has only this package of it.
//
// # The program
//
// The engine called docker is the package github.com/distkit/dist/engines/docker. The first node
// that needs an engine has its program built, as the module of the tests requires it, or else at
// the version of dist that the tests have. DIST_ENGINE_DOCKER names an executable instead.
//
// The program leads a session of its own, and a signal from the terminal does not reach it. It
// removes all that it has made when the test process is gone, whatever ended that, and, once it
// has containers, what runs have left whose engines were killed, too. So each thing that it makes has
// the directory of its run as a label. The directory is locked as long as the run lives.
//
// # The protocol
//
// Anybody can write an engine. A program in Go calls [Main]. In any other language it is this:
//
// Standard input is a Unix stream socket, for both directions. Each side says first who it is,
// with two bytes of length (big endian) and JSON:
//
//	test    {"protocol": 1, "module": "v1.2.3", "run": "/tmp/dist-…"}
//	engine  {"protocol": 1, "module": "v1.2.3", "refused": {"code": "…", "text": "…"}}
//
// Frames follow, as package [github.com/distkit/dist/runtime/wire] describes them. The test side
// sends the requests whose names begin with "engine.", and the engine those that begin with
// "test.". Their bodies are the structs in protocol.go, in CBOR, as maps from the names of the
// fields. Each answer is a map of Value, and of Problem if there is one.
//
// An engine of containers that adds "services": true to its first message also answers the
// requests in services.go. Without them it has no host names, builds, limits or access to files,
// and its containers have to reach this machine at the Gateway of their network.
//
// An engine of pods that adds "scheduling": true heeds the resource requests and the timeout of a
// [PodRequest]. Without it, a configuration that changes any of them is refused. The same goes for
// "patching": true and the request's patch.
//
// Descriptor 3 is a second socket. Over this the engine passes the streams of pods and connections
// to containers, by SCM_RIGHTS, each with a message: four bytes of length (native endian)
// and the JSON {"stream": 1}.
//
// When the socket ends, the engine removes what it has made, and exits. What it writes to
// standard error is in the diagnosis if it ends before that, or fails to make a pod.
package plugin
