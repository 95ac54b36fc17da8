package finding

import (
	"slices"
	"strings"

	"github.com/distkit/dist/internal/failure/crashlog"
	"github.com/distkit/dist/internal/text/secret"
)

// This file lets identities match although their secrets are masked, or have other values.

const secretWord = crashlog.SecretWord

// Masked returns the identity as it is saved.
func (id Identity) Masked() Identity {
	id.Signature = secret.MaskAll(id.Signature)
	id.Detail = secret.MaskAll(id.Detail)
	id.Code = slices.Clone(id.Code)
	for i, statement := range id.Code {
		id.Code[i] = secret.MaskAll(statement)
	}
	return id
}

// sameGist reports whether two signatures, or two details, differ only in secrets.
func sameGist(a, b string) bool {
	if secret.Same(a, b) {
		return true
	}
	if !strings.Contains(a, secretWord) && !strings.Contains(b, secretWord) {
		return false
	}
	// An earlier release has saved the word itself.
	if slices.EqualFunc(wordsOf(a), wordsOf(b), func(x, y string) bool { return x == y || x == secretWord || y == secretWord }) {
		return true
	}
	// Another value may have more words, or none: a gist drops those with digits.
	return slices.Equal(publicWords(a), publicWords(b))
}

// isOnlySecrets reports whether a detail has nothing but secrets after its label. With other values, there may be no detail.
func isOnlySecrets(detail string) bool {
	_, text, _ := strings.Cut(detail, ": ")
	return strings.Contains(text, secretWord) && len(publicWords(text)) == 0
}

func wordsOf(text string) []string {
	return strings.FieldsFunc(text, func(r rune) bool { return strings.ContainsRune(" ,:;", r) })
}

func publicWords(text string) []string {
	return slices.DeleteFunc(wordsOf(text), func(word string) bool { return word == secretWord })
}
