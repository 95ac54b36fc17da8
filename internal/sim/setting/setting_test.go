package setting

import (
	"flag"
	"reflect"
	"strings"
	"testing"

	"github.com/distkit/dist/internal/sys/envvar"
	"github.com/distkit/dist/internal/sys/rerun"
)

// environment returns a getenv for words such as "A=b".
func environment(words ...string) func(string) string {
	return func(name string) string {
		for _, word := range words {
			if value, ok := strings.CutPrefix(word, name+"="); ok {
				return value
			}
		}
		return ""
	}
}

func TestBothFormsOfACommandMeanTheSame(t *testing.T) {
	values := map[string]string{"seed": "7", "shrunk": "0", "from": "go1.26.8/amd64", "omit": "TestA/b TestC", "with": "stall,split-write", "without": "pause", "known": "a b.toml"}
	goTest, command := rerun.Command{}, rerun.Command{Simulate: "distkit simulate"}
	var byFlags, byVariables Values
	flags := flag.NewFlagSet("", flag.ContinueOnError)
	for _, s := range All {
		if !envvar.IsReserved(s.Variable) {
			t.Errorf("the manual lacks %s", s.Variable)
		}
		if s.Flag != "" {
			flags.Func(s.Flag, "", func(text string) error { return s.Set(&byFlags, text) })
			goTest, command = s.Add(goTest, values[s.Flag]), s.Add(command, values[s.Flag])
		}
	}
	if err := flags.Parse(command.Flags); err != nil {
		t.Fatal(err)
	}
	if err := byVariables.ReadVariables(environment(goTest.Env...)); err != nil {
		t.Fatal(err)
	}
	if !reflect.DeepEqual(byFlags, byVariables) || byFlags.Seed != 7 || !byFlags.Strict || len(byFlags.With) != 1 || len(byFlags.Omit) != 2 {
		t.Errorf("%q gives %+v, and %q gives %+v", command.Flags, byFlags, goTest.Env, byVariables)
	}
}

func TestFlagOverridesItsVariable(t *testing.T) {
	v := Values{Seed: 1}
	if err := v.ReadVariables(environment("DIST_SEED=x", "DIST_EXPLORE=1s"), Seed.Flag); err != nil || v.Seed != 1 || !v.IsForEach {
		t.Errorf("got %+v, %v", v, err)
	}
}

func TestInvalidVariables(t *testing.T) {
	for word, want := range map[string]string{
		"DIST_SEED=0":             "DIST_SEED=0 is not valid",
		"DIST_EXPLORE=10":         "with a unit",
		"DIST_WITH=yield":         `no rare variation "yield": use some of stall`,
		"DIST_WITHOUT=pause,":     `no variation ""`,
		"DIST_SEED_OMIT=TestA":    "DIST_SEED_OMIT needs the DIST_SEED",
		"DIST_EXPLORE_PARALLEL=0": "from 1 to 1024",
	} {
		if err := new(Values).ReadVariables(environment(word)); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %q", word, err, want)
		}
	}
}
