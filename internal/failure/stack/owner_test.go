package stack

import (
	"reflect"
	"strings"
	"testing"
)

func TestModulePath(t *testing.T) {
	if path := reflect.TypeFor[Frame]().PkgPath(); !strings.HasPrefix(path, modulePath+"/internal/") {
		t.Errorf("package %s is not in module %s", path, modulePath)
	}
}

func TestWhoseFrame(t *testing.T) {
	const own, user, neither = "own", "user", "neither"
	for _, test := range []struct{ function, file, want string }{
		{modulePath + ".(*Node).Wait", "dist.go", own},
		{modulePath + "/workload.(*Workload).Check", "workload.go", own},
		{modulePath + "/a/future/pkg.F[example.com/e2e/p.T]", "f.go", own},
		{modulePath + "/explore.TestRun", "run_test.go", user},
		{modulePath + "_test.helper", "helper.go", user},
		{modulePath + "/explore_test.TestRun", "inlined.go", user},
		{modulePath + "/examples/kv.Put", "kv.go", user},
		{modulePath + "/e2e.Run", "e2e.go", user},
		{modulePath + "/engines/docker/e2e/server.Run", "server.go", user},
		{modulePath + "/bench/zoo.Run", "zoo.go", user},
		{modulePath + "/e2e/torture.Run", "torture.go", user},
		{modulePath + "/internal/p/testdata/q.F", "q.go", user},
		{modulePath + "ribution.F", "f.go", user},
		{"kv.get[" + modulePath + ".Node]", "kv.go", user},
		{"log.TestAppend", "log_test.go", user},
		{"net/http.(*conn).serve", "server.go", neither},
		{"github.com/stretchr/testify/require.Equal", "require.go", neither},
	} {
		f := Frame{Function: test.function, File: "/src/" + test.file}
		if f.IsOwn() != (test.want == own) || f.IsUser() != (test.want == user) {
			t.Errorf("%v: IsOwn = %v and IsUser = %v, want %s", f, f.IsOwn(), f.IsUser(), test.want)
		}
	}
}

func TestSymbol(t *testing.T) {
	for _, test := range []struct {
		function   string
		symbol     Symbol
		is, within bool
	}{
		{modulePath + "/here/wire.(*Conn).serve", "wire.(*Conn).serve", true, false},
		{modulePath + "/internal/there/wire.(*Conn).serve", "wire.(*Conn).serve", true, false},
		{modulePath + "/wire.(*Conn).serve.func1", "wire.(*Conn).serve", false, true},
		{modulePath + "/wire.(*Conn).serveAll", "wire.(*Conn).serve", false, false},
		{modulePath + "/wire.(*Conn).serve", "wire", false, true},
		{modulePath + "/wire/ring.New", "wire", false, false},
		{modulePath + ".Require", "dist", false, true},
		{"example.com/wire.(*Conn).serve", "wire.(*Conn).serve", false, false},
	} {
		f := Frame{Function: test.function}
		if is, within := f.Is(test.symbol), f.Within(test.symbol); is != test.is || within != test.within {
			t.Errorf("%s and %s: Is = %v, Within = %v", test.function, test.symbol, is, within)
		}
	}
}

func TestTrim(t *testing.T) {
	const (
		header = "goroutine 7 [running]:\n"
		report = "runtime/debug.Stack()\n\t/go/stack.go:26 +0x5e\npanic({0x1, 0x2})\n\t/go/panic.go:783 +0x132\n"
		users  = "kv.put(0x1)\n\t/src/kv.go:3 +0x1d\n" + modulePath + "/internal/p.helper()\n\t/dist/p_test.go:4\n"
		own    = modulePath + "/internal/p.run()\n\t/dist/p.go:5 +0x1\ncreated by " + modulePath + ".Start in goroutine 1\n\t/dist/dist.go:6 +0x1\n"
	)
	if got := Trim(header + report + users + own); got != header+users {
		t.Errorf("got\n%s", got)
	}
	if got := Trim(header + own); got != header+own {
		t.Errorf("without a frame of the user, got\n%s", got)
	}
}
