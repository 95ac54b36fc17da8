package address

import (
	"errors"
	"maps"
	"slices"
	"strings"

	"github.com/distkit/dist/internal/text/lazy"
)

// This file reads and writes the addresses of PostgreSQL that are lists of keyword=value.

// blanks separate settings.
const blanks = " \t\n\r\v\f"

var (
	keyword = lazy.Regexp(`^[` + blanks + `]*[\w.]+[` + blanks + `]*=`)
	setting = lazy.Regexp(strings.ReplaceAll(`(?s)^([^=~]+)[~]*=[~]*(?:'((?:\\.|[^'\\])*)'|((?:\\.?|[^~'\\])(?:\\.?|[^~\\])*)|$)`, "~", blanks))
	escape  = lazy.Regexp(`(?s)\\(.?)`)
)

func redirectKeywords(address string, proxy Proxy) (string, error) {
	s := make(settings)
	var keys, texts []string
	for rest := strings.TrimLeft(address, blanks); rest != ""; {
		m := setting().FindStringSubmatch(rest)
		if m == nil {
			return "", errors.New("a setting in the DSN is not keyword=value: close its quote, and write '' for an empty value")
		}
		s[m[1]] = escape().ReplaceAllString(m[2]+m[3], "$1")
		keys, texts = append(keys, m[1]), append(texts, m[0])
		rest = strings.TrimLeft(rest[len(m[0]):], blanks)
	}
	changes, err := redirectPostgres(s, s, proxy)
	if err != nil {
		return "", err
	}
	var result []string // the changes come first, since the last setting may be empty and would take them for its value
	for _, key := range slices.Sorted(maps.Keys(changes)) {
		result = append(result, key+"="+quote(changes[key]))
	}
	for i, key := range keys {
		if changes[key] == "" {
			result = append(result, texts[i])
		}
	}
	return strings.Join(result, " "), nil
}

func quote(value string) string {
	if !strings.ContainsAny(value, blanks+`'\`) {
		return value
	}
	return "'" + strings.NewReplacer(`\`, `\\`, `'`, `\'`).Replace(value) + "'"
}
