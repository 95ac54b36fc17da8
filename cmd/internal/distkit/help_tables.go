package distkit

import (
	"cmp"
	"fmt"
	"strings"

	"github.com/distkit/dist/internal/config"
	"github.com/distkit/dist/internal/failure/evidence"
	"github.com/distkit/dist/internal/fault"
	"github.com/distkit/dist/internal/sys/envvar"
)

// This file has the help on variables, faults and gaps. It is generated from the tables that define them.

// column returns an entry of a list: a name, and Markdown that begins at a column.
func column(name string, at int, markdown string) string {
	return wrap(fmt.Sprintf("  %-*s ", at-3, name), plainSpans(markdown))
}

func envHelp() string {
	var b strings.Builder
	b.WriteString("These variables control a run of go test or distkit:\n\n")
	for _, v := range envvar.Table {
		summary, _, _ := strings.Cut(v.Doc, ". ")
		b.WriteString(column(v.Name+"="+v.Value, 33, summary))
	}
	b.WriteString("\nEach of these overrides a key of distributed.toml, shown here with its default:\n\n")
	for _, s := range config.Default().Settings() {
		if isUnsetList(s) {
			fmt.Fprintf(&b, "  %-37s%s (not set)\n", s.Env, s.Key)
		} else {
			fmt.Fprintf(&b, "  %-37s%s = %s\n", s.Env, s.Key, s.Value)
		}
	}
	b.WriteString(`
Likewise, DIST_PROGRAM_ETCD_COMMAND overrides command in [program.etcd]. An empty variable
counts as unset. Run go tool distkit help <variable> for details, and go tool distkit plan
-config for the values in effect.
`)
	return b.String()
}

// isUnsetList reports whether a key must not be shown as [], because an empty list can mean something other than no key.
func isUnsetList(s config.Setting) bool { return s.Value == "[]" && s.Source == "default" }

// variableHelp returns "" for a variable that users do not set.
func variableHelp(name string) string {
	const others = "\nRun go tool distkit help env for the other variables.\n"
	for _, v := range envvar.Table {
		if v.Name == name {
			return v.Name + "=" + v.Value + "\n\n" + plain(v.Doc) + others
		}
	}
	for _, s := range config.Default().Settings() {
		if s.Env == name {
			key := fmt.Sprintf("It overrides the key %s of distributed.toml, whose default is %s.", s.Key, s.Value)
			if isUnsetList(s) {
				key = fmt.Sprintf("It overrides the key %s of distributed.toml, which is not set by default.", s.Key)
			}
			return name + "\n\n" + plain(s.Doc()+" "+key) + others
		}
	}
	return ""
}

func faultsHelp() string {
	var b strings.Builder
	list := func(heading string, drawn fault.Drawn) {
		b.WriteString(heading + "\n\n")
		for _, k := range fault.Kinds {
			if k.Drawn == drawn && k.Name != fault.Action {
				b.WriteString(column(k.Name, 23, k.Doc))
			}
		}
		b.WriteString("\n")
	}
	list("In a search, t.Faults injects these kinds of fault, unless explore.Without names them:", fault.ByDefault)
	list("It injects these only if explore.Also or explore.Only names them:", fault.OnRequest)
	b.WriteString(`Without("partition") leaves out every fault that blocks links. Any test can also inject
faults itself, or with package nemesis. Run go tool distkit help <kind> for the functions,
and go tool distkit doctor for the kinds that work on this machine.
`)
	return b.String()
}

// faultHelp returns "" if there is no such kind of fault.
func faultHelp(name string) string {
	k := fault.Lookup(name)
	if k == nil {
		return ""
	}
	text := "The fault " + name + "\n\n" + plain(k.Doc) + "\n"
	for _, row := range [][2]string{
		{"by hand:", strings.Join(k.Methods, ", ")},
		{"by nemesis:", strings.Join(k.Nemesis, ", ")},
		{"in a search:", cmp.Or(k.UseInSearch(), "never")},
		{"needs:", k.Requirements()},
		{"counted as hits:", k.Hits},
	} {
		if row[1] != "" {
			text += column(row[0], 19, row[1])
		}
	}
	return text + "\ndocs/reference/fault-kinds.md explains the needs. Run go tool distkit help faults for the other kinds.\n"
}

func gapsHelp() string {
	var b strings.Builder
	b.WriteString(`A gap is evidence that a test lacks. It is printed with its remedy and name:

  not checked: TestLog: verify passes although all that fill has written is gone;
  look at the data that was written [verify]

A test fails with "not checked" if every run would have the gap. It is skipped with
"not covered" if chance or the machine is the cause. DIST_STRICT=1 fails it for what
the machine lacks, and DIST_STRICT=all also for chance. To let a test pass without
some evidence, add its name to distributed.toml:

  accept_gaps = ["assertion", "fault:power-off", "search@TestKafka"]

The kinds of gap:

`)
	for _, k := range evidence.Table {
		b.WriteString(column(k.Name, 14, k.Missed))
	}
	b.WriteString("\nRun go tool distkit help <kind> for a gap's remedy, or help <kind>: with a colon if a\ncommand has the same name.\n")
	return b.String()
}

// gapHelp returns "" if there is no such kind of gap.
func gapHelp(name string) string {
	k := evidence.Lookup(name)
	if k == nil {
		return ""
	}
	return "The gap " + name + "\n\n" + plain(k.Missed) + "\n" + wrap("Remedy: ", k.Remedy+".") + "\n" +
		fmt.Sprintf("To accept it, add %q to accept_gaps in distributed.toml.\nRun go tool distkit help gaps for the other kinds.\n", name)
}

// entryNames returns the topics of variableHelp, faultHelp and gapHelp. Some faults and gaps have the same name.
func entryNames() []string {
	names := envvar.Names()
	for _, s := range config.Default().Settings() {
		names = append(names, s.Env)
	}
	for _, k := range fault.Kinds {
		names = append(names, k.Name)
	}
	for _, k := range evidence.Table {
		names = append(names, k.Name)
	}
	return names
}
