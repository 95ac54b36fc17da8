//go:build unix

package main

import (
	"bytes"
	"encoding/json"
	"strings"
	"testing"

	"github.com/distkit/dist/internal/testenv"
)

func TestJSONFormat(t *testing.T) {
	var got strings.Builder
	l := line{name: "call_64b", doc: "a call", floor: "a frame"}
	if err := l.printJSON(&got, []sample{{5000, 2000, 9000}, {1000, 2000, 7000}, {3000, 2000, 8000}}); err != nil {
		t.Fatal(err)
	}
	const want = `{"name":"call_64b","value":3,"floor":2,"ratio":1.5,"unit":"µs","value_spread":[2,4],"floor_spread":[2,2],` +
		`"min":1,"p95":8,"rounds":3,"goal":"ratio ≤ 1.25","met":false,"measures":"a call","against":"a frame"}` + "\n"
	if got.String() != want {
		t.Errorf("got  %swant %s", &got, want)
	}
}

func TestJSONAndProgramFlags(t *testing.T) {
	testenv.NeedExtended(t)
	var stdout, stderr bytes.Buffer
	if err := run(t.Context(), []string{"-json", "-rounds=2", "-run=lease_kept", "-program=kv@testdata/programs"}, &stdout, &stderr); err != nil {
		t.Fatalf("%v\n%s", err, &stderr)
	}
	var r result
	if err := json.Unmarshal(stdout.Bytes(), &r); err != nil || r.Name != "lease_kept" || r.Unit != "ms" || r.Rounds != 2 || r.Value <= 0 || r.Floor <= 0 {
		t.Errorf("not one measured line (%v):\n%s%s", err, &stdout, &stderr)
	}
}
