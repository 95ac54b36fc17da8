package distkit

import (
	"context"
	"flag"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/distkit/dist/internal/check/verdict"
	"github.com/distkit/dist/internal/sys/goflags"
)

const completionHelp = `usage: go tool distkit completion bash|zsh|fish

Prints a shell completion script for commands, flags, programs and clusters. It needs
distkit on your PATH: run go install ./cmd/distkit in a checkout of dist. The
script gets its completions from the command, so it is never out of date.

Examples:

  source <(distkit completion bash)                                    in ~/.bashrc
  source <(distkit completion zsh)                                     in ~/.zshrc, after compinit
  distkit completion fish > ~/.config/fish/completions/distkit.fish

Exit status: 0; 2 for an unknown shell.
`

// completing is the command that the scripts run, with the words of the command
// line up to the one under the cursor. It prints one candidate a line; a line
// ":files" leaves the rest to the shell.
const completing = "__complete"

// completionScripts are what the shells have to be told. Each hands its words
// to dist as they are, empty last one included.
var completionScripts = map[string]string{
	"bash": `# bash completion for distkit
_dist() {
	local cur=${COMP_WORDS[COMP_CWORD]} line
	COMPREPLY=()
	# bash breaks words at = and : too; an = and what follows it belong together.
	while IFS= read -r line; do
		if [[ $line == :files ]]; then
			while IFS= read -r line; do COMPREPLY+=("$line"); done < <(compgen -f -- "$cur")
			compopt -o filenames 2>/dev/null
		else
			COMPREPLY+=("$line")
		fi
	done < <("${COMP_WORDS[0]}" ` + completing + ` "${COMP_WORDS[@]:1:COMP_CWORD}" 2>/dev/null)
}
complete -F _dist distkit
`,
	"zsh": `#compdef distkit
_dist() {
	local -a lines
	lines=("${(@f)$("${words[1]}" ` + completing + ` "${(@)words[2,CURRENT]}" 2>/dev/null)}")
	if (( ${lines[(Ie):files]} )); then
		_files
		lines=("${(@)lines:#:files}")
	fi
	compadd -- "${(@)lines:#}"
}
compdef _dist distkit
`,
	"fish": `# fish completion for distkit
function __dist_complete
	set -l words (commandline -opc) (commandline -ct)
	for line in ($words[1] ` + completing + ` $words[2..-1] 2>/dev/null)
		if test "$line" = ":files"
			__fish_complete_path (commandline -ct)
		else
			echo $line
		end
	end
end
complete -c distkit -f -a '(__dist_complete)'
`,
}

func shells() []string { return []string{"bash", "zsh", "fish"} }

func setupCompletion(*flag.FlagSet) action {
	return func(_ context.Context, args []string, s streams) error {
		if len(args) == 0 {
			return fmt.Errorf("which shell? one of %s", strings.Join(shells(), ", "))
		}
		if err := noArguments("completion", args[1:]); err != nil {
			return err
		}
		script, ok := completionScripts[args[0]]
		if !ok {
			return fmt.Errorf("no completion for %q, only for %s", args[0], strings.Join(shells(), ", "))
		}
		io.WriteString(s.out, script)
		return nil
	}
}

// flagWords are the values of flags that take one of a few words.
var flagWords = map[string][]string{
	"mode":   {"auto", "manual", "off"},
	"reuse":  {"auto", "always", "never"},
	"engine": {"process"},

	"workload": verdict.Workloads,
	"model":    allModels(),
}

// complete prints the candidates for the last of the words.
func complete(words []string, out io.Writer) {
	if len(words) == 0 {
		words = []string{""}
	}
	for _, w := range candidates(words[:len(words)-1], words[len(words)-1]) {
		fmt.Fprintln(out, w)
	}
}

// candidates returns the words that may stand for cur behind before.
func candidates(before []string, cur string) []string {
	fitting := func(words []string) []string {
		return slices.DeleteFunc(slices.Clone(words), func(w string) bool { return !strings.HasPrefix(w, cur) })
	}
	if len(before) == 0 {
		return fitting(commandNames())
	}
	c := lookup(before[0])
	if c == nil || slices.Contains(before, "--") {
		return []string{":files"}
	}
	flags := newFlags(c.name)
	c.setup(flags)
	// bash hands over -mode=a as three words.
	last := before[len(before)-1]
	if cur == "=" {
		last, cur = before[len(before)-1], ""
	} else if last == "=" && len(before) > 1 {
		last = before[len(before)-2]
	}
	if name, value, hasValue, _ := goflags.SplitFlag(cur); hasValue { // the other shells do not
		var all []string
		for _, w := range flagWords[name] {
			if strings.HasPrefix(w, value) {
				all = append(all, strings.TrimSuffix(cur, value)+w)
			}
		}
		return all
	}
	if name, _, hasValue, isFlag := goflags.SplitFlag(last); isFlag && !hasValue {
		if words := flagWords[name]; words != nil && flags.Lookup(name) != nil {
			return fitting(words)
		}
		if takesValue(c, flags, name) {
			return []string{":files"}
		}
	}
	if strings.HasPrefix(cur, "-") {
		var names []string
		flags.VisitAll(func(f *flag.Flag) { names = append(names, "-"+f.Name) })
		if c.raw {
			for name := range goflags.Names() {
				if flags.Lookup(name) == nil {
					names = append(names, "-"+name)
				}
			}
		}
		slices.Sort(names)
		return fitting(names)
	}
	if c.words == nil {
		return []string{":files"}
	}
	return fitting(c.words())
}

// takesValue reports whether the word after a flag is its value.
func takesValue(c *command, flags *flag.FlagSet, name string) bool {
	if f := flags.Lookup(name); f != nil {
		b, ok := f.Value.(interface{ IsBoolFlag() bool })
		return !ok || !b.IsBoolFlag()
	}
	alone, known := goflags.Lookup(name)
	return c.raw && known && !alone
}
