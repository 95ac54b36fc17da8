package config

import (
	"slices"
	"time"

	"github.com/distkit/dist/internal/directive/needs"
)

// A field is one key: its full name, where its value is kept and what it may
// be, and what it means. The values point into the configuration that the
// table was asked of.
type field struct {
	key string
	to  value
	doc string
}

// topKeys are the keys that are in no section.
var topKeys = []string{"strict", "accept_gaps"}

// fields is the table of the fixed sections, in the order of the reference.
func (c *Config) fields() []field {
	nodes := func(p *int) value { return intValue{p, 1, needs.MaxNodes} }
	timeout := func(p *time.Duration) value { return durationValue{p, time.Millisecond, 24 * time.Hour} }
	return []field{
		{"strict", strictValue{&c.Strict, &c.StrictAll},
			"`true` fails a test that would be [skipped](verdicts.md) for something that the machine lacks, and `\"all\"` also one that would be skipped by chance."},
		{"accept_gaps", listValue{&c.AcceptGaps, "a list of names of gaps", true, checkText},
			"The [evidence](verdicts.md#gaps) that tests may pass without. An entry that matches nothing is harmless."},

		{"cluster.mode", enumValue{&c.Cluster.Mode, []string{"auto", "manual", "off"}},
			"`auto`: clusters are started as tests need them. `manual`: only clusters that are already up are used. `off`: distributed tests are skipped."},
		{"cluster.engine", enumValue{&c.Cluster.Engine, []string{"process", "kubernetes"}},
			"What starts nodes. `process`: operating-system processes on this machine. `kubernetes`: [pods](pods.md)."},
		{"cluster.default_nodes", nodes(&c.Cluster.DefaultNodes),
			"Cluster size for a test that does not specify one. The default is capped at `max_nodes`, but a value that you set must not exceed that limit."},
		{"cluster.max_nodes", nodes(&c.Cluster.MaxNodes),
			"The largest cluster one test may have."},
		{"cluster.reuse", enumValue{&c.Cluster.Reuse, []string{"auto", "always", "never"}},
			"Whether nodes are reused by later tests. `auto` reuses nodes of programs, and nodes of tests marked `reuse`."},
		{"cluster.short", enumValue{&c.Cluster.Short, []string{"run", "skip"}},
			"What `go test -short` does with distributed tests."},
		{"cluster.start_timeout", timeout(&c.Cluster.StartTimeout),
			"How long a cluster may take to start."},
		{"cluster.stop_timeout", timeout(&c.Cluster.StopTimeout),
			"How long a cluster may take to stop before its processes are killed."},
		{"cluster.instrument", listValue{&c.Instrument, "a list of package patterns", true, checkPattern},
			"The packages to instrument so that a search can [look for races](explore.md#preemption) in them. Applies to nodes that run the test binary. If the key is absent, a simulated search instruments your module; an explicit `[]` turns that off."},

		{"fallback.retries", intValue{&c.Fallback.Retries, 0, 100},
			"How many times a start is retried after a transient failure."},
		{"fallback.backoff", durationValue{&c.Fallback.Backoff, time.Millisecond, time.Hour},
			"Delay before the first retry; doubles with each retry, with jitter."},
		{"fallback.reduce", boolValue{&c.Fallback.Reduce},
			"Whether a test that allows it (`min=N`) may get fewer nodes than it asks for."},
		{"fallback.unavailable", enumValue{&c.Fallback.Unavailable, []string{"fail", "skip"}},
			"What happens to a test whose cluster is unavailable, and to a saved plan with faults that the machine cannot inject. In CI, `ci.unavailable` applies instead."},

		{"ci.max_nodes", nodes(&c.CIConfig.MaxNodes),
			"In CI, the largest cluster one test may have, if that is less than `cluster.max_nodes`."},
		{"ci.timeout_factor", floatValue{&c.CIConfig.TimeoutFactor, 0.1, 100},
			"In CI, the start, stop and readiness timeouts are multiplied by this."},
		{"ci.unavailable", enumValue{&c.CIConfig.Unavailable, []string{"fail", "skip"}},
			"Replaces `fallback.unavailable` in CI."},

		{"network.addresses", enumValue{&c.Network.Addresses, []string{"auto", "per-node", "ports"}},
			"`per-node`: each node has its own loopback address. `ports`: all nodes use 127.0.0.1, with different ports. `auto`: `per-node` if the system supports it."},
		{"network.range", textValue{&c.Network.Range, rangeWhat, checkRange},
			"The range to allocate addresses from; if empty, dist chooses."},
		{"network.faults", enumValue{&c.Network.Faults, []string{"auto", "namespaces", "links"}},
			"How [network faults](network.md#backends) are injected. `namespaces`: each node gets its own network namespace. `links`: traffic between nodes goes through proxies. `auto`: links if they are available, otherwise namespaces."},
		{"network.host_ports", intsValue{&c.Network.HostPorts, 1, 65535, "ports"},
			"The host's TCP and UDP ports that nodes in network namespaces can reach at 127.0.0.1, such as a database's port. Without namespaces, nodes can reach every port anyway."},
		{"network.trace", enumValue{&c.Network.Trace, []string{"auto", "off"}},
			"Whether links trace the destinations of nodes' connections and datagrams, to detect brief [traffic that bypasses a fault](network.md#traffic-that-bypasses-the-links). `auto`: if the system allows it."},

		{"resources.max_nodes_on_machine", intValue{&c.Resources.MaxNodesOnMachine, 0, needs.MaxNodes},
			"How many nodes all of a user's test binaries may run at once on this machine; see [limits](limits.md). 0: derived from cores, memory and process limits."},

		{"kubernetes.image", textValue{&c.Kubernetes.Image, "an image", checkImage},
			"The container image that pods run. It needs a shell and `head`, and the libraries that the test binary is linked with."},
		{"kubernetes.namespace", textValue{&c.Kubernetes.Namespace, "a namespace", checkText},
			"The namespace to create pods in; if empty, the namespace of the current kubeconfig context."},
		{"kubernetes.pods", intValue{&c.Kubernetes.Pods, 1, needs.MaxNodes},
			"The maximum number of pods. If there are more nodes, they share pods."},
		{"kubernetes.cpu", textValue{&c.Kubernetes.CPU, "a quantity", checkText},
			"The CPU limit of each pod, in Kubernetes notation: `500m` is half a CPU."},
		{"kubernetes.memory", textValue{&c.Kubernetes.Memory, "a quantity", checkText},
			"The memory limit of each pod."},
		{"kubernetes.cpu_request", textValue{&c.Kubernetes.CPURequest, "a quantity", checkText},
			"The CPU request of each pod: the scheduler reserves this much, and autoscalers act on it."},
		{"kubernetes.memory_request", textValue{&c.Kubernetes.MemoryRequest, "a quantity", checkText},
			"The memory request of each pod."},
		{"kubernetes.schedule_timeout", timeout(&c.Kubernetes.ScheduleTimeout),
			"How long a pod may be unschedulable before the test fails. An autoscaler needs several minutes."},
		{"kubernetes.pass_env", listValue{&c.Kubernetes.PassEnv, "a list of names of variables", true, checkEnvPattern},
			"The [environment variables that are sent to pods](pods.md#environment-variables). A name that ends in `*` is a prefix. Variables that the test sets itself need not be listed."},
		{"kubernetes.patch", textValue{&c.Kubernetes.Patch, "YAML or JSON", checkText},
			"A [strategic merge patch](pods.md#patching-pods) for each pod: tolerations, annotations, privileges."},

		{"artifacts.dir", textValue{&c.Artifacts.Dir, "a directory", checkText},
			"Where logs and other artifacts are kept. In the file, a relative path is relative to the file; in the environment it must be absolute; `~/` is the home directory. If empty, the user's cache directory. A directory inside the module prevents Go from caching test results."},
		{"artifacts.keep", enumValue{&c.Artifacts.Keep, []string{"never", "failed", "always"}},
			"Which tests keep their artifacts."},
		{"artifacts.dirs", boolValue{&c.Artifacts.Dirs},
			"Whether the artifacts include the nodes' directories: regular files only, up to 64 MiB per node."},

		{"simulation.date", dateValue{&c.Simulation.Date},
			"The date at which the clock of a [simulated trial](simulation.md#the-model) starts. Certificates in files have to be valid at that date."},
		{"simulation.leaks", boolValue{&c.Simulation.Leaks},
			"Whether a [leaked or deadlocked goroutine](simulation.md#stuck-goroutines) fails a simulated test. Otherwise it is only reported."},
	}
}

// fields is the table of a [program.NAME] section.
func (p *Program) fields() []field {
	return append([]field{
		{"package", textValue{&p.Package, "an import path of a main package", checkPackage},
			"The main package to build with `go build`, with the tests' [flags](programs.md#build-flags); `./…` is relative to the file. A suffix such as `@v1.2.3` selects [an exact version](programs.md#versions). Excludes `command`, `image` and `dockerfile`."},
		{"command", listValue{&p.Command, "a command as a list of strings", false, checkCommand},
			"The executable to run, and the arguments before `args`. A name is looked up in `PATH`; a path is relative to the file, and must be absolute if an environment variable sets it. Excludes `package`, `image` and `dockerfile`."},
		{"path", listValue{&p.Path, "a list of directories", true, checkSearchDir},
			"Replaces `PATH` for `command` and the section's other commands. An entry may have variables, such as `$PATH`, and wildcards, whose matches are searched from the highest version down."},
		{"install", textValue{&p.Install, "a text", checkText},
			"How to install `command`; shown if it is missing."},
		{"image", textValue{&p.Image, "an image", checkImage},
			"The image to [run each node from, as a container](containers.md). Excludes `package`, `command` and `dockerfile`."},
		{"dockerfile", textValue{&p.Dockerfile, "a file", checkFileName},
			"The Dockerfile to build the image from, relative to this file. The result is treated like an `image`. Excludes `package`, `command` and `image`."},
		{"context", textValue{&p.Context, "a directory", checkFileName},
			"The build context of `dockerfile`, relative to this file; if not set, the Dockerfile's directory."},
		{"build_args", envValue{&p.BuildArgs},
			"Values for the `ARG` instructions of `dockerfile`; not templates."},
		{"entrypoint", listValue{&p.Entrypoint, "a command as a list of strings", false, checkCommand},
			"Replaces the `ENTRYPOINT` of an `image` and drops its `CMD`, as `docker run --entrypoint` does; Go templates. `args` follow it."},
		{"memory", memoryValue{&p.Memory},
			"The memory limit of each container. As in Docker, `m`, `MB`, `Mi` and `MiB` all mean 1024 × 1024 bytes, and likewise `k`, `g` and `t`."},
		{"cpus", floatValue{&p.CPUs, 0.01, 4096},
			"The CPU limit of each container: 0.5 is half a CPU."},
		{"failpoints", boolValue{&p.Failpoints},
			"Whether a `package` is built with its `// gofail:` comments enabled, for [`Node.Failpoint`](programs.md#failpoints). For a `command`, declares that it was built that way."},
		{"instrument", listValue{&p.Instrument, "a list of package patterns", true, checkPattern},
			"The packages to instrument so that a search can [look for races](explore.md#preemption) in them. They may be dependencies. Requires `package`. A simulated search instruments your module only if this key and `cluster.instrument` are absent; an explicit `[]` turns that off."},
		{"args", listValue{&p.Args, "a list of strings", true, checkText},
			"Arguments; Go templates."},
		{"env", envValue{&p.Env},
			"Variables that nodes get in addition to the test's environment; the values are Go templates."},
		{"ports", portsValue{listValue{&p.Ports, "a list of names of ports", true, checkName}, &p.Numbers},
			"Names of the ports that a node listens on. For an `image`, this may also be a table that maps the names to the fixed port numbers that the program uses."},
		{"url", textValue{&p.URL, "a text", checkText},
			"What `Node.URL` returns; a Go template."},
		{"derived_ports", derivedValue{&p.DerivedPorts},
			"Entries of `ports` whose number the program computes from another port. dist allocates both ports together, for `Listen` and `Addr`, within its port range (10000-32000 by default)."},
	}, append(p.Ready.fields(true),
		field{"stop.signal", enumValue{&p.Stop.Signal, signals},
			"The signal that stops a node. For an `image`, the default is the image's stop signal."},
		field{"stop.grace", durationValue{&p.Stop.Grace, time.Millisecond, 24 * time.Hour},
			"How long a node may take to exit before it is killed; defaults to the effective stop timeout."},
		field{"reset", resetValue{&p.Reset},
			"How data is reset before each test that is not marked `shared`. `\"restart\"`: restart with an empty directory. `\"none\"`: no reset. A list of strings: run that command, a Go template. A table: send the text `send` to `port`, and match the response against the regular expression `expect`."},
		field{"user", textValue{&p.User, "a user", checkUser},
			"For programs that refuse to run as root: the user to run the program and its commands as, by name or as `UID:GID`. That user must be able to run the executable, which is usually true of a `command`. Ignored unless the tests run as root."},
		field{"after", listValue{&p.After, "a list of names of groups", true, checkName},
			"Groups of nodes that must be ready before this program starts. Groups that a test does not have are ignored."},
		field{"in_turn", boolValue{&p.InTurn},
			"Whether each node of a group starts only when the one before it is ready, for example because each migrates a shared database at startup."},
		field{"files", filesValue{&p.Files},
			"Files written into each fresh node directory, with mode 0600: maps the file's name to a Go template of at most 8 MiB, whose path is relative to this file."},
		field{"copy", copyValue{&p.Copy},
			"Files and directories copied verbatim into each fresh node directory: maps the destination name to a path relative to this file. In a container the destination may be absolute."},
		field{"init", commandsValue{&p.Init},
			"Commands that run once in each fresh node directory, after `files` and `copy` and before the program first starts; Go templates."},
		field{"inputs", inputsValue{&p.Inputs},
			"Everything that the program and its commands read: files and directories relative to this file, and variables as `$NAME`. If not set, its tests are never [cached](programs.md#the-test-cache). For a `package`, they are cached only if the list includes `$GOFLAGS`."},
	)...)
}

// fields is the table of an [attach.NAME] section.
func (a *Attach) fields() []field {
	return append([]field{
		{"nodes", nodesValue{&a.Nodes},
			"The nodes, in order. Each is a table that maps port names to addresses."},
	}, a.Ready.fields(false)...)
}

// fields is the table of ready. The log of an attached node is not at hand, and its replica set is not ours to initiate.
func (r *Ready) fields(log bool) []field {
	fs := []field{
		{"ready.http", textValue{&r.HTTP, "the name of a port", checkName},
			"A node is ready when a GET on this port returns a 2xx status."},
		{"ready.https", textValue{&r.HTTPS, "the name of a port", checkName},
			"As `ready.http`, over TLS. The certificate is not verified."},
		{"ready.path", textValue{&r.Path, "a path", checkPath},
			"The path to GET; `/` if not set."},
		{"ready.tcp", textValue{&r.TCP, "the name of a port", checkName},
			"A node is ready when this port accepts a connection."},
		{"ready.log", textValue{&r.Log, "a regular expression", checkRegexp},
			"A node is ready when a line of its output matches."},
		{"ready.exec", listValue{&r.Exec, "a command as a list of strings", false, checkCommand},
			"A node is ready when this command exits with status 0; Go templates."},
		{"ready.grpc", textValue{&r.GRPC, "the name of a port", checkName},
			"A node is ready when `grpc.health.v1` on this port reports SERVING, with or without TLS."},
		{"ready.mongodb", textValue{&r.MongoDB, "the name of a port", checkName},
			"A node is ready when MongoDB on this port accepts writes. If its replica set `rs` has no members yet, dist initiates it with this node alone."},
		{"ready.cert", textValue{&r.Cert, "a file", checkFileName},
			"A PEM file with the client certificate that `ready.https` or `ready.grpc` presents, relative to this file."},
		{"ready.key", textValue{&r.Key, "a file", checkFileName},
			"A PEM file with the key of `ready.cert`, if that file does not include it."},
		{"ready.server_name", textValue{&r.ServerName, "a host name", checkServerName},
			"The name that `ready.https` or `ready.grpc` sends in the TLS handshake (SNI) and as the request's host. It is not resolved."},
		{"ready.timeout", durationValue{&r.Timeout, time.Millisecond, 24 * time.Hour},
			"How long a node may take to become ready; defaults to the effective start timeout."},
	}
	if !log {
		fs = slices.DeleteFunc(fs, func(f field) bool { return f.key == "ready.log" || f.key == "ready.mongodb" })
	}
	return fs
}

var signals = []string{"SIGTERM", "SIGINT", "SIGQUIT", "SIGHUP", "SIGUSR1", "SIGUSR2", "SIGKILL"}

// envName is the variable that overrides a key: DIST_CLUSTER_MAX_NODES for
// cluster.max_nodes, DIST_PROGRAM_ETCD_READY_TIMEOUT for
// program.etcd.ready.timeout.
func envName(key string) string {
	// All names are made at the first start of a test binary, which waits for it.
	b := append(make([]byte, 0, 64), "DIST_"...)
	for _, c := range []byte(key) {
		switch {
		case c == '.' || c == '-':
			c = '_'
		case 'a' <= c && c <= 'z':
			c -= 'a' - 'A'
		}
		b = append(b, c)
	}
	return string(b)
}
