package needs

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/distkit/dist/requirement"
)

// MaxNodes bounds every number of nodes, here and in the configuration. It is far
// beyond what one machine carries. Its use is that a slip of the finger is told as one.
const MaxNodes = 4096

// MaxName bounds names: they become parts of paths and of variables.
const MaxName = 64

// CheckSize tells what is wrong with n as the value of word, which is
// [WordNodes] or [WordMin].
func CheckSize(word string, n int) error {
	switch {
	case n < 1:
		return fmt.Errorf("%s=%d: a cluster has at least 1 node", word, n)
	case n > MaxNodes:
		return fmt.Errorf("%s=%d: a cluster has at most %d nodes", word, n, MaxNodes)
	}
	return nil
}

// CheckTimeout tells what is wrong with d as a timeout.
func CheckTimeout(d time.Duration) error {
	if d <= 0 {
		return fmt.Errorf("%s=%v: a timeout is longer than 0", WordTimeout, d)
	}
	return nil
}

// CheckProgram tells what is wrong with name as a program's. A name is a bare
// key of TOML that begins with a letter or a digit.
func CheckProgram(name string) error {
	if name == "" {
		return fmt.Errorf("%s= names no program", WordProgram)
	}
	if !isWord(name, isDigit) {
		return fmt.Errorf("%s=%s: a program's name is of letters, digits, '-' and '_', begins with a letter or a digit and has %d characters at most", WordProgram, name, MaxName)
	}
	return nil
}

// CheckGroup tells what is wrong with name as that of a group. Nodes are called after their
// group, so it is a name like those of ports.
func CheckGroup(name string) error {
	if !isWord(name, func(byte) bool { return false }) {
		return fmt.Errorf("%s=%s: a group's name is of letters, digits, '-' and '_', begins with a letter and has %d characters at most", WordGroup, name, MaxName)
	}
	return nil
}

// CheckPorts tells what is wrong with names as the names of ports.
func CheckPorts(names ...string) error {
	list := strings.Join(names, ",")
	if list == "" {
		return fmt.Errorf("%s= names no port", WordPorts)
	}
	for i, name := range names {
		switch {
		case name == "":
			return fmt.Errorf("%s=%s: the name of a port is empty", WordPorts, list)
		case !isWord(name, func(byte) bool { return false }):
			return fmt.Errorf("%s=%s: %q is not a valid port name: letters, digits, '-' and '_', beginning with a letter, %d characters at most", WordPorts, list, name, MaxName)
		case slices.Contains(names[:i], name):
			return fmt.Errorf("%s=%s: port %s is named twice", WordPorts, list, name)
		}
	}
	return nil
}

func isWord(s string, first func(byte) bool) bool {
	if len(s) > MaxName {
		return false
	}
	for i := range len(s) {
		c := s[i]
		switch {
		case 'a' <= c && c <= 'z', 'A' <= c && c <= 'Z':
		case i == 0 && first(c):
		case i > 0 && (isDigit(c) || c == '-' || c == '_'):
		default:
			return false
		}
	}
	return s != ""
}

func isDigit(c byte) bool { return '0' <= c && c <= '9' }

// Validate tells what is wrong with r, taken as complete: one that still has to
// be merged with another may yet become valid. Fields that name nothing are
// not wrong.
func Validate(r requirement.Requirement) error {
	for _, w := range Words {
		if v := w.Value(&r); v != nil && w.check != nil {
			if err := w.check(v); err != nil {
				return err
			}
		}
	}
	if r.Groups != nil {
		return validateGroups(r)
	}
	if r.Late {
		return fmt.Errorf("%s without a number applies only to a group: write %[1]s=N for the last N nodes of a cluster", WordLate)
	}
	if r.Embedded && r.Program != "" {
		return fmt.Errorf("%s and %s=%s exclude each other: a program is a process of its own, so give it a group of its own", WordEmbedded, WordProgram, r.Program)
	}
	if r.Program == "" && len(r.Args)+len(r.Env) > 0 {
		return fmt.Errorf("arguments and variables need a %s: nodes that run the test binary inherit the test's; to set a variable, call t.Setenv before Require, or pass dist.Env to Start", WordProgram)
	}
	return cmp.Or(CheckEnv(r.Env), checkMin(r), checkLate(r))
}

func checkMin(r requirement.Requirement) error {
	if r.Nodes != 0 && r.Min > r.Nodes {
		return fmt.Errorf("%s=%d is more than %s=%d", WordMin, r.Min, WordNodes, r.Nodes)
	}
	return nil
}

// CheckEnv returns an error unless each variable is NAME=value.
func CheckEnv(env []string) error {
	if i := slices.IndexFunc(env, func(v string) bool { return strings.Index(v, "=") < 1 }); i >= 0 {
		return fmt.Errorf("variable %q is not NAME=value", env[i])
	}
	return nil
}

// checkLate returns an error if the cluster may lack the nodes that late=N is about, or the test cannot start them.
func checkLate(r requirement.Requirement) error {
	switch {
	case r.LateNodes == 0:
	case r.Nodes == 0:
		return fmt.Errorf("%s needs the size of the cluster: add %s=N", word(WordLate, r.LateNodes), WordNodes)
	case r.LateNodes > r.Nodes:
		return fmt.Errorf("%s is more than %s, which counts the late nodes too", word(WordLate, r.LateNodes), word(WordNodes, r.Nodes))
	case r.Min != 0 && r.LateNodes > r.Min:
		return fmt.Errorf("%s is more than %s, which counts the late nodes too", word(WordLate, r.LateNodes), word(WordMin, r.Min))
	case r.Shared:
		return fmt.Errorf("%s and %s exclude each other: a test cannot start a node that others use", word(WordLate, r.LateNodes), WordShared)
	}
	return nil
}
