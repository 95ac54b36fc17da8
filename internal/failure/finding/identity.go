package finding

import (
	"cmp"
	"path"
	"slices"
	"strings"

	"github.com/distkit/dist/internal/failure/source"
	"github.com/distkit/dist/internal/failure/stack"
	"github.com/distkit/dist/internal/text/lazy"
	"github.com/distkit/dist/internal/text/secret"
)

// An Identity distinguishes one failure from others. It is the same on any node, with any seed, in any build, and after
// unrelated edits. Saved plans keep identities for years, so the way they are computed is a stored format: see
// TestIdentitiesAreStable.
type Identity struct {
	// Signature has the kind of failure, the gist of its message, and its functions:
	// "a node exited: panic no quorum, in raft.(*Node).elect".
	Signature string
	// Code has the statement of each call in those functions; "" for one whose source was not found.
	Code []string
	// Detail is a symptom that may or may not belong to the failure, such as the last line of a log. It is
	// dropped from a finding whose reruns do not repeat it.
	Detail string
	// Released is the signature that release d7a71d89 gave the failure, if that signature was different and distinguished the
	// failure from other bugs. It is never saved.
	Released string
	// Needs has the classes of faults in the plan of a known failure; 0 if any will do. It is never saved.
	Needs Causes
}

// Covers reports whether id, which may come from a saved plan, matches a failure.
func (id Identity) Covers(failure Identity) bool {
	if id.Signature == "" || !sameGist(id.Signature, failure.Signature) {
		return id.Signature != "" && id.Signature == failure.Released
	}
	for i := range min(len(id.Code), len(failure.Code)) {
		if a, b := id.Code[i], failure.Code[i]; !secret.Same(a, b) && a != "" && b != "" {
			return false
		}
	}
	return id.Detail == "" || sameGist(id.Detail, failure.Detail) || failure.Detail == "" && isOnlySecrets(id.Detail)
}

// HasCode reports whether any statement is known.
func (id Identity) HasCode() bool { return strings.Join(id.Code, "") != "" }

// Broad returns the identity without its detail.
func (id Identity) Broad() Identity {
	id.Detail = ""
	return id
}

// Title returns the signature and the detail.
func (id Identity) Title() string {
	if id.Detail == "" {
		return id.Signature
	}
	return id.Signature + " (" + id.Detail + ")"
}

// A Set is the identities of some failures, such as the known ones.
type Set []Identity

// Has reports whether an identity in the set covers a failure.
func (s Set) Has(failure Identity) bool {
	return slices.ContainsFunc(s, func(id Identity) bool { return id.Covers(failure) })
}

// maxCalls is how many functions an identity has at most.
const maxCalls = 5

// Identify returns the identity of a failure. what names its kind, gist is the gist of its message and may be "", and calls is
// its stack, innermost first.
func Identify(what, gist string, calls []stack.Frame) Identity {
	id := Identity{Signature: what}
	if gist != "" {
		id.Signature += ": " + gist
	}
	calls = slices.Compact(slices.Clone(calls)) // the depth of a recursion varies
	var names []string
	for _, f := range calls[:min(len(calls), maxCalls)] {
		names, id.Code = append(names, functionOf(f)), append(id.Code, codeOf(f))
	}
	if names != nil {
		id.Signature += ", in " + strings.Join(slices.Compact(names), " < ")
	}
	return id
}

func codeOf(f stack.Frame) string {
	if f.Line == 0 {
		return ""
	}
	return source.Statement(source.Lines(f.File), f.Line)
}

var (
	// goLiteral matches what the compiler appends to a function's name for a literal, a loop body or a second init.
	goLiteral = lazy.Regexp(`(?:\.+(?:func|gowrap|deferwrap)?\d+|-range\d+|-fm)+$`)
	// javaLiteral is the same for a lambda or an anonymous class.
	javaLiteral = lazy.Regexp(`\$\d+`)
)

// functionOf returns a name for the function of a frame, or else for its file, that is the same in every build.
func functionOf(f stack.Frame) string {
	name := stack.ShortName(strings.ReplaceAll(f.Function, "[...]", ""))
	if outer := goLiteral().ReplaceAllString(name, ""); outer != name {
		// If the outer function is inlined, the name begins with its caller's name, and lacks its own package.
		name = outer[strings.LastIndexByte(outer, '.')+1:]
		if strings.HasPrefix(name, "Test") { // leave out the name, so that plans survive renaming the test
			return "the test"
		}
	}
	return cmp.Or(javaLiteral().ReplaceAllString(name, ""), path.Base(f.File))
}

// raiser matches functions that crash on behalf of their callers. ClusterFuzz and syzkaller skip such frames, too.
var raiser = lazy.Regexp(`(?i)(?:^|[.:])_*(?:(?:must|assert|panic|fatal|invariant|ensure|require)\w*|(?:check|fail|die|bug|crash|abort|unreachable)(?:f|on|if|err|error)?)$`)

// site returns the frames that distinguish one crash from another: the innermost frame, and the callers of assertion helpers.
// The rest of the stack depends on which request got there first.
func site(calls []stack.Frame) []stack.Frame {
	for i, f := range calls {
		if !raiser().MatchString(functionOf(f)) {
			return calls[:i+1]
		}
	}
	return calls
}
