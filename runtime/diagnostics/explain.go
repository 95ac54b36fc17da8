package diagnostics

import (
	"cmp"
	"fmt"
	"strings"
)

// Explain returns what there is to say about a code, for people: when it is
// diagnosed, what is looked at, what to do. It is Markdown, with a paragraph or an
// item of a list on each line. For a code that there is not, it is "".
func Explain(code Code) string {
	r := find(code)
	if r == nil {
		return ""
	}
	return r.entry(func(text string) string { return text })
}

// entry is the row as a section. escape is for what may have signs of Markdown.
func (r *row) entry(escape func(string) string) string {
	var b strings.Builder
	fmt.Fprintf(&b, "## %s\n\n", r.code)
	fmt.Fprintf(&b, "**%s.** %s\n\n", upper(r.title), r.explain)
	fmt.Fprintf(&b, "- Evidence: %s.\n", r.evidence)
	b.WriteString("- Reported causes include:\n")
	for _, c := range r.causes {
		// A cause that only quotes an error or a log would be shown as a bare ERR or PANIC.
		if text := r.placeholders(c); strings.Contains(text, " ") {
			fmt.Fprintf(&b, "  - %s\n", escape(text))
		}
	}
	b.WriteString("- What to do:\n")
	for _, rem := range r.remedies {
		on := map[string]string{"": "", "unix": "Linux, macOS: ", "linux": "Linux: ", "darwin": "macOS: ", "windows": "Windows: "}[rem.on]
		text, code, _ := strings.Cut(rem.text, "\n")
		fmt.Fprintf(&b, "  - %s%s\n", on, escape(r.placeholders(text)))
		if code != "" {
			fmt.Fprintf(&b, "    ```go\n    %s\n    ```\n", strings.ReplaceAll(code, "\n", "\n    "))
		}
	}
	fmt.Fprintf(&b, "- What dist does: %s.\n", r.response())
	return b.String()
}

// response is what fits the row, in words.
func (r *row) response() string {
	switch r.code {
	case ProgramStop, LeftGoroutine, LeftListener, LeftConnection, LeftChild:
		return "reports it in the test's log (shown with `-v`, or if the test fails) and continues"
	}
	if r.skip {
		return "skips the test"
	}
	if r.mistake {
		return "fails, even if the test is `optional`"
	}
	var parts []string
	if r.retry > 0 {
		parts = append(parts, fmt.Sprintf("retries a failed start, first after %s", r.retry))
	}
	if r.reduce {
		parts = append(parts, "tries fewer nodes, if `min=N` in the test's directive allows that")
	}
	if r.code == NodeHandshakeTimeout || r.code == NodeHung || r.code == ProgramUnhealthy {
		return "fails, unless the machine was overloaded; in that case it " + strings.Join(parts, "; then ")
	}
	return cmp.Or(strings.Join(append(parts, "fails"), "; then "), "fails")
}

func upper(s string) string { return strings.ToUpper(s[:1]) + s[1:] }

// placeholders turns {pid} into PID, and conditions into nothing.
func (r *row) placeholders(template string) string {
	out := template
	for _, word := range words(template) {
		to := strings.ToUpper(label(r.code, word))
		if strings.HasPrefix(word, "if-") {
			to = ""
		}
		out = strings.ReplaceAll(out, "{"+word+"}", to)
	}
	return out
}

// words returns the {word}s of a template.
func words(template string) []string {
	var ws []string
	for i := 0; i < len(template); i++ {
		if template[i] != '{' {
			continue
		}
		word, _, ok := strings.Cut(template[i+1:], "}")
		if ok && word != "" && strings.Trim(word, "abcdefghijklmnopqrstuvwxyz-") == "" {
			ws = append(ws, word)
		}
	}
	return ws
}
