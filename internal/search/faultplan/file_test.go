package faultplan

import (
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"testing"
	"testing/fstest"

	"github.com/distkit/dist/internal/failure/finding"
	"github.com/distkit/dist/internal/fault"
	"github.com/distkit/dist/internal/search/vary"
)

const sampleFile = `{
  "version": 3,
  "failure": "kv_test.go:20: \"a\" <lost>,]",
  "repeats": "4 of 5",
  "tries": 6,
  "seed": 18446744073709551615,
  "choices": [
    {"index":1,"value":"-snapshot-every=20"}
  ],
  "steps": [
    {"at":"300ms","kind":"pause","nodes":["leader"],"for":"1s"},
    {"then":true,"kind":"kill","nodes":["node-2"]}
  ]
}
`

func TestFileRoundTrip(t *testing.T) {
	want, err := Parse("p", []byte(sampleFile))
	if err != nil || !reflect.DeepEqual(want.StepLines, []int{11, 12}) || !reflect.DeepEqual(want.ChoiceLines, []int{8}) {
		t.Fatalf("%+v, %v", want, err)
	}
	dir := t.TempDir()
	if err := want.Write(filepath.Join(dir, "a", "p.json")); err != nil {
		t.Fatal(err)
	}
	if got, _ := os.ReadFile(filepath.Join(dir, "a", "p.json")); string(got) != sampleFile {
		t.Errorf("wrote:\n%s", got)
	}
	for name, text := range map[string]string{
		"BOM":              "\ufeff" + sampleFile,
		"CRLF":             strings.ReplaceAll(sampleFile, "\n", "\r\n"),
		"no final newline": strings.TrimSpace(sampleFile),
		"trailing comma":   strings.Replace(sampleFile, `["node-2"]}`, `["node-2"]},`, 1),
	} {
		if got, err := Parse("p", []byte(text)); err != nil || !reflect.DeepEqual(got, want) {
			t.Errorf("%s: %+v, %v", name, got, err)
		}
	}
}

func TestFileVersions(t *testing.T) {
	want, _ := Parse("p", []byte(sampleFile))
	if got, err := Parse("p", []byte(strings.Replace(sampleFile, `"version": 3`, `"version": 1`, 1))); err != nil || !reflect.DeepEqual(got, want) {
		t.Errorf("version 1: %+v, %v", got, err)
	}
	want.Nodes, want.Choices[0].Code = []string{"node-1"}, `Choose(t, "a")`
	want.Identity, want.Unshrunk = finding.Identity{Signature: "a", Code: []string{"", `b("c")`}, Detail: "d"}, true
	want.Schedule, want.Origin = 3, "opaque"
	if !strings.Contains(string(want.Format()), `"version": 4`) {
		t.Error("an older release would not ask for an upgrade")
	}
	want.Vary = vary.Odds{vary.Yield: 4, vary.ShortRead: 2}
	want.Yields = []string{"main.put: before Lock"}
	want.Fingerprint = "0123"
	if !strings.Contains(string(want.Format()), `"version": 5`) {
		t.Error("a release without variations would not ask for an upgrade")
	}
	for _, s := range []Step{{Throughout: true, Args: fault.Args{At: 1}}, {Args: fault.Args{At: 1, Point: "write wal, in kv.renew #2"}}} {
		s.Kind, s.Nodes = fault.KillAt, []Target{All}
		if want.Steps[0] = s; !strings.Contains(string(want.Format()), `"version": 6`) {
			t.Errorf("an older release would not ask for an upgrade to replay %v", s)
		}
	}
	want.Checksum = want.Sum()
	got, err := Parse("p", want.Format())
	got.ChoiceLines, got.StepLines = want.ChoiceLines, want.StepLines
	if err != nil || !reflect.DeepEqual(got, want) {
		t.Errorf("with all fields: %+v, %v", got, err)
	}
}

func TestFileDamaged(t *testing.T) {
	for _, test := range []struct{ old, new, want string }{
		{sampleFile, "", "p:1: the file is empty"},
		{sampleFile, `{"vary": {"yeild": 2}}`, `p:1: unknown variation "yeild": use one of [yield `},
		{sampleFile, `{"vary": {"yield": 0}}`, `p:1: the odds of "yield" are out of range`},
		{sampleFile, `{"vary": ["yield"]}`, `p:1: "vary" is not an object`},
		{sampleFile, `{"yields": "main.put"}`, `p:1: "yields" is not a list`},
		{sampleFile, "[]", "p:1: not a plan"},
		{sampleFile, "null", "p:1: not a plan"},
		{sampleFile, "\xff\xfe{\x00", "p:1: not text in UTF-8"},
		{sampleFile, sampleFile + sampleFile, "p:15: text after the end"},
		{`"version": 3`, `"new": 0, "version": 7`, "p:2: the plan has version 7"},
		{`"version": 3`, `"version": "1"`, `p:2: "version" is not a version`},
		{`"version": 3,`, ``, `p:14: "version" is missing`},
		{`"tries"`, `"trys"`, `p:5: unknown field "trys"`},
		{`"tries": 6`, `"tries": 0`, `p:5: "tries" is out of range`},
		{`"tries": 6`, `"known": true`, `p:5: "known" is not a string`},
		{`"tries": 6`, `"code": "a"`, `p:5: "code" is not a list`},
		{`"tries": 6`, `"unshrunk": 1`, `p:5: "unshrunk" is not true or false`},
		{`"tries": 6`, `"seed": 6`, `p:6: "seed" appears twice`},
		{`615,`, `616,`, `p:6: "seed" is out of range`},
		{`"index":1`, `"index":"1"`, `p:8: choice 1: unexpected string for "index"`},
		{`"1s"},`, `"1s"}`, "p:12: not valid JSON"},
		{`"1s"`, `"1"`, `p:11: step 1: "1" is not a duration`},
		{`"then"`, `"than"`, `p:12: step 2: unknown field "than"`},
		{`"kill"`, `"shoot"`, `p:12: step 2: a step cannot be of kind "shoot"`},
		{`  "tries"`, "<<<<<<< HEAD\n", "p:5: not valid JSON"},
	} {
		_, err := Parse("p", []byte(strings.Replace(sampleFile, test.old, test.new, 1)))
		if err == nil || !strings.HasPrefix(err.Error(), test.want) {
			t.Errorf("%.20q for %.20q: %v, want %s", test.new, test.old, err, test.want)
		}
	}
	for n := range len(sampleFile) - 1 {
		if _, err := Parse("p", []byte(sampleFile[:n])); err == nil {
			t.Errorf("the first %d bytes pass for a plan", n)
		}
	}
	if _, err := Read(fstest.MapFS{"p": {Data: make([]byte, MaxSize+1)}}, "p"); err == nil || !strings.Contains(err.Error(), "at most 1 MiB") {
		t.Errorf("a large file: %v", err)
	}
}

func FuzzParse(f *testing.F) {
	f.Add([]byte(sampleFile))
	f.Fuzz(func(t *testing.T, data []byte) {
		if file, err := Parse("p", data); err == nil {
			if _, err := Parse("p", file.Format()); err != nil {
				t.Errorf("cannot read what was written: %v", err)
			}
		}
	})
}
