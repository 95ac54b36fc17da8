package known

import (
	"slices"
	"strings"

	"github.com/distkit/dist/internal/failure/finding"
	"github.com/distkit/dist/internal/search/trial"
	"github.com/distkit/dist/internal/search/vary"
	"github.com/distkit/dist/internal/text/secret"
)

// This file says which failures an entry accepts.

// An Entry is one accepted failure.
type Entry struct {
	Package string `toml:"package"`
	Test    string `toml:"test"` // with its subtests; "" for TestMain
	Reason  string `toml:"reason"`

	// These are its finding.Identity. See also [Entry.IsForAnyFlake] and [NotSimulated].
	Signature string   `toml:"signature"`
	Code      []string `toml:"code,omitempty"`
	Detail    string   `toml:"detail,omitempty"`

	// These keep it from accepting something worse.
	Flaky    bool     `toml:"flaky,omitempty"`    // some runs have passed
	Messages []string `toml:"messages,omitempty"` // otherwise, all that one run has had; see Patterns

	// These are the flags of the trial that has had it. Without a Seed, it has occurred on real Go.
	Seed    uint64      `toml:"seed,omitempty"`
	Shrunk  string      `toml:"shrunk,omitempty"` // only if the seed alone does not have it
	Date    string      `toml:"date,omitempty"`
	Run     string      `toml:"run,omitempty"`
	Skip    string      `toml:"skip,omitempty"`
	Omit    []string    `toml:"omit,omitempty"`
	Shuffle string      `toml:"shuffle,omitempty"`
	With    []vary.Kind `toml:"with,omitempty"`
	Without []vary.Kind `toml:"without,omitempty"`

	isOfNodes bool // see ForNodes
}

// NotSimulated is the Signature of an entry that accepts no failure, but that its test and the subtests of that run only on real Go.
const NotSimulated = "it is not simulated"

// IsForAnyFlake reports whether the entry has no signature. It then accepts each flake of its test, and of the subtests of that.
func (e Entry) IsForAnyFlake() bool { return e.Test != "" && e.Signature == "" }

// Covering returns the entries that may accept a failure of a test, given all of its package by their tests. Its own come first.
func Covering(entries map[string][]Entry, test string) []Entry {
	all := slices.Clone(entries[test])
	for strings.Contains(test, "/") {
		test = test[:strings.LastIndexByte(test, '/')]
		for _, e := range entries[test] {
			if e.IsForAnyFlake() || e.Signature == NotSimulated {
				all = append(all, e)
			}
		}
	}
	return all
}

func (e Entry) identity() finding.Identity {
	return finding.Identity{Signature: e.Signature, Code: e.Code, Detail: e.Detail}
}

// Names reports whether a failure of the entry's test has its identity. Real Go shows only the place of a check, and ends a deadlock
// like any hang. So where it is involved, it is enough that one of the two has all the code of the other.
func (e Entry) Names(f trial.Failure) bool {
	if e.IsForAnyFlake() || e.Signature == NotSimulated {
		return e.IsForAnyFlake()
	}
	id := f.Identity
	if e.Seed != 0 && !f.IsReal {
		return e.identity().Covers(id)
	}
	isLogged := func(line string) bool {
		return isSameGist(headOf(e.Signature), string(trial.Check)+": "+finding.Gist(line))
	}
	if slices.ContainsFunc(f.Log, isLogged) { // a trial takes the message before t.Fail for that of the failure
		return true
	}
	hasSameCode := hasAll(e.Code, id.Code) || hasAll(id.Code, e.Code)
	return isSameGist(headOf(e.Signature), headOf(id.Signature)) && hasSameCode || e.namesAsReleased(f)
}

// headOf returns a signature without its functions.
func headOf(signature string) string {
	if i := strings.LastIndex(signature, ", in "); i >= 0 {
		signature = signature[:i]
	}
	if signature == string(trial.Deadlock) {
		return string(trial.Hang)
	}
	return signature
}

func isSameGist(saved, now string) bool {
	return saved == now || finding.Identity{Signature: saved}.Covers(finding.Identity{Signature: now})
}

// hasAll reports whether some code has all the statements of another that are known.
func hasAll(code, other []string) bool {
	return !slices.ContainsFunc(other, func(statement string) bool {
		return statement != "" && !slices.ContainsFunc(code, func(own string) bool { return secret.Same(own, statement) })
	})
}

// Lists reports whether the entry has a message for each of those that its failure has had in one run. So another row of a table is new.
func (e Entry) Lists(messages []string) bool {
	left := slices.Clone(e.Messages)
	slices.SortStableFunc(left, func(a, b string) int { return strings.Count(a, anyWord) - strings.Count(b, anyWord) })
	for _, message := range messages {
		words := wordsOf(message)
		i := slices.IndexFunc(left, func(pattern string) bool { return matches(strings.Fields(pattern), words) })
		if i < 0 {
			return e.Messages == nil
		}
		left = slices.Delete(left, i, i+1)
	}
	return true
}

// anyWord stands for a word of a message that may differ in the next run, and anyRest, at the end, for any number of them.
const anyWord, anyRest = "*", "**"

func matches(pattern, words []string) bool {
	if n := len(pattern) - 1; n >= 0 && pattern[n] == anyRest && len(words) >= n {
		pattern, words = pattern[:n], words[:n]
	}
	return slices.EqualFunc(pattern, words, func(p, word string) bool { return p == anyWord || secret.Same(p, word) })
}

// wordsOf splits a message. It masks secrets, and replaces what an edit or another machine would change: paths and lines.
func wordsOf(message string) []string {
	words := strings.Fields(secret.MaskAll(message))
	for i, word := range words {
		if strings.ContainsAny(word, `/\`) || strings.Contains(word, ".go:") {
			words[i] = anyWord
		}
	}
	return words
}

// shortestKey is the length from which a word with digits may be a secret that no variable has shown, and stays out of the file.
const shortestKey = 16

// Patterns returns the Messages of an entry, given those that its failure has had in each of some runs. They keep the words that all
// runs have in common. A single run cannot tell whether a number is one of those. If the runs differ in the number of their messages, it
// returns nil.
func Patterns(runs [][]string) (patterns []string) {
	if len(runs) == 0 || slices.ContainsFunc(runs, func(run []string) bool { return len(run) != len(runs[0]) }) {
		return nil
	}
	for i := range runs[0] {
		words, rest := wordsOf(runs[0][i]), []string(nil)
		for _, run := range runs {
			other := wordsOf(run[i])
			if len(other) != len(words) {
				words, rest = words[:min(len(words), len(other))], []string{anyRest}
			}
			for k, word := range words {
				isNumber := strings.ContainsAny(word, "0123456789")
				if word != other[k] || isNumber && (len(runs) == 1 || len(word) >= shortestKey) || strings.Contains(word, secret.Placeholder) {
					words[k] = anyWord
				}
			}
		}
		patterns = append(patterns, strings.Join(slices.Concat(words, rest), " "))
	}
	return patterns
}

// ByPackage returns some entries by their packages, and then by their tests.
func ByPackage(entries []Entry) map[string]map[string][]Entry {
	all := make(map[string]map[string][]Entry)
	for _, e := range entries {
		if all[e.Package] == nil {
			all[e.Package] = make(map[string][]Entry)
		}
		all[e.Package][e.Test] = append(all[e.Package][e.Test], e)
	}
	return all
}
