package distkit

import (
	"strings"
	"testing"
)

func TestCIOutputMasksSecrets(t *testing.T) {
	s := &summary{refused: []refusal{{test: "TestA", reason: "dial db://app:hunter@db"}}}
	var annotations strings.Builder
	s.annotate(&annotations)
	for _, text := range []string{annotations.String(), s.markdown()} {
		if strings.Contains(text, "hunter") || !strings.Contains(text, "@db") {
			t.Errorf("got %s", text)
		}
	}
}
