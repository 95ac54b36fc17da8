package secret

import (
	"bytes"
	"encoding/json"
	"slices"
)

// MaskFields applies [Mask] to the strings that have some keys, at any depth of valid JSON or JSON lines. That includes the strings
// of a list. Other strings may be names or data that readers depend on.
func MaskFields(data []byte, keys ...string) []byte {
	return maskJSON(data, func(key string) bool { return slices.Contains(keys, key) })
}

// MaskOtherFields is like [MaskFields] for all strings but those that have some keys.
func MaskOtherFields(data []byte, keys ...string) []byte {
	return maskJSON(data, func(key string) bool { return !slices.Contains(keys, key) })
}

func maskJSON(data []byte, selects func(key string) bool) []byte {
	var out []byte
	done := 0
	isSelected := false
	for at := 0; ; {
		i := bytes.IndexByte(data[at:], '"')
		if i < 0 {
			break
		}
		from := at + i
		at = endOfString(data, from)
		literal := data[from:at]
		if bytes.HasPrefix(data[at:], []byte(":")) {
			isSelected = selects(string(bytes.Trim(literal, `"`)))
			continue
		}
		var text string
		if !isSelected || json.Unmarshal(literal, &text) != nil {
			continue
		}
		if masked := Mask(text); masked != text {
			literal, _ = json.Marshal(masked) // a string
			out = append(append(out, data[done:from]...), literal...)
			done = at
		}
	}
	if out == nil {
		return data
	}
	return append(out, data[done:]...)
}

// endOfString returns the position after the string that begins at from.
func endOfString(data []byte, from int) int {
	for i := from + 1; i < len(data); i++ {
		switch data[i] {
		case '\\':
			i++
		case '"':
			return i + 1
		}
	}
	return len(data)
}
