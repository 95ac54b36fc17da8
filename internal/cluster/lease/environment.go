package lease

import (
	"crypto/sha256"
	"fmt"
	"slices"
	"strings"
	"sync"
)

// An Environment has the inherited variables that may configure the programs of a cluster. It maps each name to a hash of
// the value, which may be a secret.
type Environment map[string]string

// Environment returns the part of env that the requested programs may depend on.
func (r *Request) Environment(env []string) Environment {
	e := make(Environment)
	for _, v := range env {
		name, value, _ := strings.Cut(v, "=")
		mayRead := slices.ContainsFunc(r.Groups, func(g Group) bool { return g.mayRead(name) })
		if mayRead && !isIncidental(name) {
			e[name] = fmt.Sprintf("%x", sha256.Sum256([]byte(value)))
		}
	}
	return e
}

// mayRead reports whether a group's program may read an inherited variable that its BuildID does not cover. A container
// inherits nothing, and the BuildID of a program that lists its inputs covers all that it reads.
func (g Group) mayRead(name string) bool {
	p := g.Program
	if p == nil || p.Image != "" || p.Inputs != nil {
		return false
	}
	_, isOverridden := p.Env[name]
	return !isOverridden
}

// Mismatch names the variables in which a cluster's environment differs from e, and the remedy. It returns "" if there are none.
func (e Environment) Mismatch(has Environment) string {
	const maxNames = 8
	names := differing(e, has)
	if names == nil {
		return ""
	}
	if more := len(names) - maxNames; more > 0 {
		names = append(names[:maxNames], fmt.Sprintf("and %d more", more))
	}
	return "started with an environment that differs in " + strings.Join(names, ", ") +
		" (start it again with the same variables, or list those that the program reads in its inputs)"
}

// incidental has patterns for the variables that differ between two shells, or between distkit up and go test, without anybody
// meaning to configure a server. A name that is missing here costs only the start of a cluster, whereas a pattern that is too
// wide may let a failing test pass. A pattern is a name, or a prefix followed by *. There are no other wildcards.
var incidental = []string{
	// Shells, and the tools that hook into them. The BuildID covers the command that PATH selects.
	"_ __* _P9K_* PATH PWD OLDPWD SHELL SHLVL CDPATH IGNOREEOF INPUTRC",
	"HISTFILE HISTSIZE HISTFILESIZE HISTCONTROL HISTIGNORE HISTTIMEFORMAT SAVEHIST",
	"BASH_* ZSH ZSH_* ZDOTDIR USER_ZDOTDIR FPATH MANPATH INFOPATH EDITOR VISUAL BROWSER PAGER LESS LESSOPEN LESSCLOSE",
	"DIRENV_* STARSHIP_* ATUIN_* P9K_* POSH_* FZF_* FNM_* NVM_* MAKEFLAGS MAKELEVEL MAKEOVERRIDES MAKE_TERM* MFLAGS",
	"MCFLY_* _ZO_* MANPAGER MANWIDTH LESSHISTFILE LESS_TERMCAP_*",
	// Prompts. PROMPT_* would be too wide: a server may well read PROMPT_FILE.
	"PS0 PS1 PS2 PS3 PS4 PROMPT PROMPT2 PROMPT3 PROMPT4 RPS1 RPS2 RPROMPT RPROMPT2 SPROMPT",
	"PROMPT_COMMAND PROMPT_DIRTRIM PROMPT_EOL_MARK VIRTUAL_ENV_PROMPT VIRTUAL_ENV_DISABLE_PROMPT _OLD_VIRTUAL_PS1 CONDA_PROMPT_MODIFIER",
	// Terminals.
	"TERM TERMCAP TERMINFO* TERM_PROGRAM* TERM_SESSION_ID TERMINAL_EMULATOR LC_TERMINAL* COLUMNS LINES TTY GPG_TTY",
	"COLORTERM COLORFGBG LS_COLORS LSCOLORS CLICOLOR NO_COLOR FORCE_COLOR TMUX* STY WINDOW WINDOWID ZELLIJ* SHELL_SESSION_ID",
	"ALACRITTY_* GHOSTTY_* ITERM_* KITTY_* KONSOLE_* TERMINATOR_* TILIX_* VTE_* WEZTERM_* WT_SESSION WT_PROFILE_ID XTERM_*",
	"CLICOLOR_FORCE GREP_COLOR GREP_COLORS GCC_COLORS BYOBU_* WARP_IS_LOCAL_SHELL_SESSION WINDOWPATH",
	// Logins and desktops.
	"SSH_AGENT_PID SSH_ASKPASS SSH_AUTH_SOCK SSH_CLIENT SSH_CONNECTION SSH_TTY SUDO_* MAIL MOTD_SHOWN TMPDIR WSL*",
	"DISPLAY WAYLAND_DISPLAY XAUTHORITY DBUS_SESSION_* DESKTOP_* GDK_* GIO_* GNOME_* GTK_* KDE_* SESSION_MANAGER",
	"XDG_SESSION_* XDG_SEAT* XDG_VTNR XDG_ACTIVATION_TOKEN XDG_CURRENT_DESKTOP ORIGINAL_XDG_CURRENT_DESKTOP",
	"INVOCATION_ID JOURNAL_STREAM MANAGERPID SYSTEMD_EXEC_PID SECURITYSESSIONID LaunchInstanceID XPC_*",
	// Editors.
	"VSCODE_* ELECTRON_* CHROME_DESKTOP GIT_ASKPASS GIT_EDITOR GIT_PAGER IDEA_* INTELLIJ_* INSIDE_EMACS NVIM* VIM VIMRUNTIME MYVIMRC ZED_*",
	"VIM_TERMINAL VIM_SERVERNAME EMACS_VTERM_PATH JETBRAINS_*",
	// The steps of one job on GitHub Actions.
	"GITHUB_ACTION* GITHUB_ENV GITHUB_OUTPUT GITHUB_PATH GITHUB_STATE GITHUB_STEP_SUMMARY",
	// The go command. The BuildID covers its effect.
	"GO111MODULE GOBIN GOCACHE GOENV GOFLAGS GOMODCACHE GOPATH GOPRIVATE GOPROXY GOROOT GOSUMDB GOTELEMETRY* GO_TELEMETRY_*",
	"GOTMPDIR GOTOOLCHAIN* GOWORK CGO_*",
	// The settings of dist, which the Shape covers, and what dist sets for the nodes of a test.
	"DIST_* CI GOCOVERDIR GORACE",
}

var incidentalPatterns = sync.OnceValue(func() []string { return strings.Fields(strings.Join(incidental, " ")) })

func isIncidental(name string) bool {
	return slices.ContainsFunc(incidentalPatterns(), func(pattern string) bool {
		if prefix, ok := strings.CutSuffix(pattern, "*"); ok {
			return strings.HasPrefix(name, prefix)
		}
		return name == pattern
	})
}
