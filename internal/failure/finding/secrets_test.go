package finding

import (
	"fmt"
	"strings"
	"testing"

	"github.com/distkit/dist/internal/failure/crashlog"
	"github.com/distkit/dist/internal/text/secret"
)

func TestIdentityHidesSecrets(t *testing.T) {
	const letters, otherLetters, digits = "QxLmRtVbZc", "ZcVbRtLmQx", "Qx7Lm2Rt5V"
	secret.Learn("A_TOKEN="+letters, "B_TOKEN="+otherLetters, "C_TOKEN="+digits)
	identify := func(format, value string) Identity {
		id := Identify("a check failed", Gist(fmt.Sprintf(format, value)), nil)
		id.Detail = about([]string{value})
		id.Code = []string{fmt.Sprintf("open(%q)", "db://app:"+value+"@db")}
		return id
	}
	for format, released := range map[string]string{
		"the key %s was refused":      "the key " + letters + " was refused",
		"open app:%s@tcp(db)/app":     "open app " + letters + "@tcp db",
		"GET http://a/b?n=1&m=%s: no": "GET http " + letters + " no",
	} {
		saved := identify(format, letters).Masked()
		if text := fmt.Sprint(saved); strings.Contains(text, letters) {
			t.Errorf("saved %s", text)
		}
		for _, value := range []string{letters, otherLetters, digits} {
			if failure := identify(format, value); !saved.Covers(failure) || !failure.Masked().Covers(identify(format, letters)) {
				t.Errorf("%v and %v do not cover each other", saved, failure)
			}
		}
		if other := identify(format+" twice", otherLetters); saved.Covers(other) {
			t.Errorf("%v covers %v", saved, other)
		}
		old := Identity{Signature: "a check failed: " + released, Detail: "about: " + letters}
		if failure := identify(format, letters); !old.Covers(failure) {
			t.Errorf("%v does not cover %v", old, failure)
		}
	}
}

// TestCrashWithSecret compares the signature of a crash with what releases that did not mask logs have saved for it.
func TestCrashWithSecret(t *testing.T) {
	for message, saved := range map[string]string{
		"panic: bad login {User:ci Password:sesame}":  "panic bad login User ci Password sesame",
		"panic: bad login {User:ci Password:hunter2}": "panic bad login User ci Password",
		"*** stack smashing detected ***: terminated": "stack smashing detected terminated",
	} {
		got := crashlog.Cause{Message: message}.Signature()
		if strings.Contains(got, "sesame") || !(Identity{Signature: saved}).Covers(Identity{Signature: got}) {
			t.Errorf("%q has the signature %q, which has a secret or does not match %q", message, got, saved)
		}
	}
}
