package config

import (
	"strings"
	"time"
)

// A Program is a [program.NAME] section: what the nodes of such a cluster run. Exactly one of
// Package, Command and Image is set; with a Dockerfile, Image is the name of what is built.
// Command, Entrypoint, Args, the values of Env, the texts of Files and the elements of Init, Ready.Exec
// and Reset.Exec are Go templates over the node and its cluster, see Expand.
type Program struct {
	Name    string            `toml:"-"`
	Package string            `toml:"package"` // to build, see Source; "./…" is relative to the directory of Config.File
	Command []string          `toml:"command"` // the executable, a name for PATH or an absolute path, and what comes before Args
	Args    []string          `toml:"args"`
	Env     map[string]string `toml:"env"`   // added to the environment of the test
	Ports   []string          `toml:"ports"` // names, in the order given
	Ready   Ready             `toml:"ready"`
	Stop    Stop              `toml:"stop"`
	Reset   Reset             `toml:"reset"`

	User  string            `toml:"user"`  // that the program runs as where the tests run as root; "": root, too
	After []string          `toml:"after"` // groups of the same test that are ready before the program starts
	Files map[string]string `toml:"files"` // written into each fresh directory of a node: from their names there to the templates
	Texts map[string]string `toml:"-"`     // what Files says, by the same names
	Init  [][]string        `toml:"init"`  // commands that run once in each fresh directory, before the first start

	// Left out where they are not set, so that clusters that are up from before fit as they did.
	Failpoints bool           `toml:"failpoints" json:",omitempty"` // it is built with its gofail comments switched on; a Command has been
	Image      string         `toml:"image" json:",omitempty"`      // each node is a container of this image
	Numbers    map[string]int `toml:"-" json:",omitempty"`          // by Ports: those that the program in the image listens on, where ports says so

	// Instrument has the patterns of the packages that are built with sites for the fault "preempt".
	Instrument []string `toml:"instrument" json:",omitempty"`

	DerivedPorts map[string]DerivedPort `toml:"derived_ports" json:",omitempty"` // those of Ports that the program computes from another one

	// Copy says what is copied as it is into each fresh directory of a node: from the destination
	// (clean, with slashes, relative to the directory; in a container also absolute) to the absolute
	// path of a file or directory on this machine.
	Copy map[string]string `toml:"copy" json:",omitempty"`

	// Inputs lists what the program and its commands read: absolute paths of files and directories, and variables as "$NAME".
	// If it is nil, that is unknown, and Go's test cache does not keep the results of the program's tests.
	Inputs *[]string `toml:"inputs" json:",omitempty"`

	// Path replaces PATH for the program and its commands. Its entries may have variables and wildcards.
	Path    []string `toml:"path" json:",omitempty"`
	Install string   `toml:"install" json:",omitempty"` // how to get Command, for the message that it is missing
	URL     string   `toml:"url" json:",omitempty"`     // a template for what clients connect to
	InTurn  bool     `toml:"in_turn" json:",omitempty"` // each node starts when the one before it is ready

	// IfGlobal is set if a test has added flags after a word that may be a subcommand or an operand.
	IfGlobal *Alternative `toml:"-" json:",omitempty"`

	// Only containers have these.
	Dockerfile string            `toml:"dockerfile" json:",omitempty"` // that Image is built from; absolute
	Context    string            `toml:"context" json:",omitempty"`    // the directory of that build; absolute
	BuildArgs  map[string]string `toml:"build_args" json:",omitempty"` // values for the Dockerfile's ARG instructions
	Entrypoint []string          `toml:"entrypoint" json:",omitempty"` // replaces the image's ENTRYPOINT and drops its CMD
	Memory     int64             `toml:"memory" json:",omitempty"`     // limit in bytes; 0: none
	CPUs       float64           `toml:"cpus" json:",omitempty"`       // limit in processors; 0: none
}

// Source takes Package apart: "./cmd/kv@v1.2.0" is the path "./cmd/kv" at the version
// "v1.2.0". The version is that of a module or, where the path begins with a dot, a tag,
// branch or commit of the repository. It is "" for the package as it is now.
func (p *Program) Source() (path, version string) {
	path, version, _ = strings.Cut(p.Package, "@")
	return path, version
}

// Ready says how to tell that a node is ready. At most one of HTTP, HTTPS, TCP, Log,
// Exec, GRPC and MongoDB is set; if none is, a node is ready once each of its ports
// accepts a connection, or as soon as it runs if it has no ports.
type Ready struct {
	HTTP    string        `toml:"http"`    // port on which GET Path answers with a status of 2xx
	Path    string        `toml:"path"`    // "/" if HTTP or HTTPS is set and nothing else was said
	TCP     string        `toml:"tcp"`     // port that accepts a connection
	Log     string        `toml:"log"`     // regular expression that matches a line of output
	Exec    []string      `toml:"exec"`    // command that exits with status 0
	GRPC    string        `toml:"grpc"`    // port whose grpc.health.v1 says SERVING
	Timeout time.Duration `toml:"timeout"` // 0: the start timeout in force

	HTTPS string `toml:"https" json:",omitempty"` // as HTTP, over TLS
	Cert  string `toml:"cert" json:",omitempty"`  // PEM file with the client certificate for HTTPS or GRPC; absolute
	Key   string `toml:"key" json:",omitempty"`   // PEM file with its key; absolute; "": Cert has it

	ServerName string `toml:"server_name" json:",omitempty"` // that HTTPS or GRPC asks for, by SNI and as the request's host; "": the node's address

	MongoDB string `toml:"mongodb" json:",omitempty"` // port on which mongod accepts writes
}

// Stop says how a node is asked to end, and how long it may take.
type Stop struct {
	Signal string        `toml:"signal"` // "SIGTERM"; "": that of the image
	Grace  time.Duration `toml:"grace"`  // until SIGKILL; 0: the stop timeout in force
}

// Reset says how the data of a program's cluster become fresh before an
// exclusive lease.
type Reset struct {
	Mode string   // restart | none | exec | send
	Exec []string // the command, if Mode is exec

	// If Mode is send, the text Send goes to the node's Port, and the answer has to match the
	// regular expression Expect.
	Port, Send, Expect string `json:",omitempty"`
}

// Attach is an [attach.NAME] section: a cluster that runs already. It is
// leased, and never started, stopped or reset.
type Attach struct {
	Name  string              `toml:"-"`
	Nodes []map[string]string `toml:"nodes"` // by index; from the name of a port to its host:port
	Ready Ready               `toml:"ready"` // as for a program, without Log
}

func defaultProgram(name string) *Program {
	return &Program{
		Name:  name,
		Stop:  Stop{Signal: "SIGTERM"},
		Reset: Reset{Mode: "restart"},
	}
}
