package program

import "testing"

func TestLostInShell(t *testing.T) {
	for _, test := range []struct {
		argv []string
		want string
	}{
		{[]string{"sh", "-c", "exec server", "--port=1"}, "--port"},
		{[]string{"/bin/bash", "-ec", "exec server", "bash", "dir", "-v"}, "-v"},
		{[]string{"sh", "-c", `exec server "$@"`, "-a", "-b"}, "-a"},
		{[]string{"sh", "-c", `exec server "$@"`, "sh", "-a"}, ""},
		{[]string{"sh", "-c", `exec server "$@"`, "--", "-a"}, ""},
		{[]string{"sh", "-c", `exec server "$0" "${1}"`, "-a", "-b"}, ""},
		{[]string{"sh", "-c", "exec server", "name"}, ""},
		{[]string{"sh", "script.sh", "-c", "-a"}, ""},
		{[]string{"server", "-c", "server.conf", "-a"}, ""},
	} {
		if got := lostInShell(test.argv); got != test.want {
			t.Errorf("lostInShell(%q) = %q, want %q", test.argv, got, test.want)
		}
	}
}
