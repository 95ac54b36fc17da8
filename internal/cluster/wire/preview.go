package wire

import (
	"fmt"
	"reflect"
	"strings"
	"unicode/utf8"

	"github.com/distkit/dist/internal/cluster/wire/protobuf"
	"github.com/distkit/dist/internal/text/clip"
)

// A previewer writes the first fields of protobuf messages as CBOR, for Show: their wire format lacks the field names, which
// readers need and by which secrets are recognized.
type previewer struct{ items int }

// maxPreview is more items than Show has room for. The limit applies to all messages of a value together.
const maxPreview = shownMost / 2

// wellKnown returns the name of one of protobuf's well-known types, of Google or gogo; "" for any other.
func wellKnown(t reflect.Type) string {
	if strings.HasPrefix(t.PkgPath(), "google.golang.org/protobuf/types/known/") || t.PkgPath() == "github.com/gogo/protobuf/types" {
		return t.Name()
	}
	return ""
}

func (p *previewer) append(b []byte, v reflect.Value) []byte {
	if v = reflect.Indirect(v); !v.IsValid() || p.items > maxPreview {
		return append(b, cborNull)
	}
	p.items++
	t := v.Type()
	switch k := t.Kind(); {
	case k == reflect.String:
		return appendText(b, v.String())
	case k == reflect.Slice && t.Elem().Kind() == reflect.Uint8:
		first := v.Bytes()[:min(v.Len(), shownString+utf8.UTFMax)]
		if readable, _ := looks(clip.Prefix(first, shownString)); readable {
			return appendString(b, cborBytes, first)
		}
		return appendLength(b, v.Len())
	case k == reflect.Slice || k == reflect.Map:
		major, n, body := byte(cborArray), uint64(0), []byte(nil)
		if k == reflect.Map {
			major = cborMap
		}
		for key, element := range v.Seq2() {
			if p.items > maxPreview {
				break
			}
			if n++; k == reflect.Map {
				body = p.append(body, key)
			}
			body = p.append(body, element)
		}
		return append(appendHead(b, major, n), body...)
	case k == reflect.Struct:
		return p.appendMessage(b, v)
	case k == reflect.Bool || v.CanInt() || v.CanUint() || v.CanFloat():
		return appendScalar(b, v)
	}
	return append(b, cborNull) // a custom type of gogo
}

func (p *previewer) appendMessage(b []byte, m reflect.Value) []byte {
	known := wellKnown(m.Type())
	n, body := uint64(0), []byte(nil)
	for name, v := range protobuf.Fields(m) {
		if known == "Struct" || strings.HasSuffix(known, "Value") && known != "EnumValue" { // the outer field's name is the one that identifies a secret
			return p.append(b, v)
		}
		n, body = n+1, appendText(body, name)
		if known == "Any" && name == "value" { // the embedded message has no field names either
			body = appendLength(body, v.Len())
		} else {
			body = p.append(body, v)
		}
	}
	return append(appendHead(b, cborMap, n), body...)
}

// appendScalar writes a number or a bool, which may be in an unexported field, and an enum by its name.
func appendScalar(b []byte, v reflect.Value) []byte {
	var plain any
	switch {
	case v.CanInt():
		plain = v.Int()
		if name, ok := reflect.ValueOf(plain).Convert(v.Type()).Interface().(fmt.Stringer); ok {
			return appendText(b, fmt.Sprint(name)) // fmt.Sprint survives a panic in String
		}
	case v.CanUint():
		plain = v.Uint()
	case v.Kind() == reflect.Float32:
		plain = float32(v.Float())
	case v.CanFloat():
		plain = v.Float()
	default:
		plain = v.Bool()
	}
	return append(b, must(encoder.Marshal(plain))...)
}

// appendText leaves enough of a long text for Show to see that it is cut.
func appendText(b []byte, s string) []byte {
	return appendString(b, cborText, s[:min(len(s), shownString+utf8.UTFMax)])
}

func appendLength(b []byte, n int) []byte {
	return appendHead(appendHead(b, cborTag, tagLength), cborUint, uint64(n))
}
