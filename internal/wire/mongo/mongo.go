// Package mongo has as much of MongoDB's wire protocol and of BSON as it takes to name a command, and to send a simple one.
// The official driver would be linked into every test binary. See https://bsonspec.org/spec.html.
package mongo

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"slices"
)

// A message begins with four numbers: its size, its ID, the ID that it answers, and its operation.
const (
	HeaderSize = 16
	OpMsg      = 2013
)

// A Field is an element of a document. Its value is an int, a string, a Document or an Array.
type Field struct {
	Name  string
	Value any
}

// A Document is a list of fields. An Array is one whose names are "0", "1" and so on.
type (
	Document []Field
	Array    Document
)

// The types of values.
const (
	typeString   = 0x02
	typeDocument = 0x03
	typeArray    = 0x04
	typeBool     = 0x08
	typeInt      = 0x10
)

func number(n int) []byte { return binary.LittleEndian.AppendUint32(nil, uint32(n)) }

func element(kind byte, name string, value ...byte) []byte {
	return slices.Concat([]byte{kind}, []byte(name+"\x00"), value)
}

func (d Document) encode() []byte {
	var b []byte
	for _, f := range d {
		switch v := f.Value.(type) {
		case int:
			b = append(b, element(typeInt, f.Name, number(v)...)...)
		case string:
			b = append(b, element(typeString, f.Name, append(number(len(v)+1), v+"\x00"...)...)...)
		case Document:
			b = append(b, element(typeDocument, f.Name, v.encode()...)...)
		case Array:
			b = append(b, element(typeArray, f.Name, Document(v).encode()...)...)
		default:
			panic(fmt.Sprintf("mongo: cannot encode a %T", v))
		}
	}
	return slices.Concat(number(4+len(b)+1), b, []byte{0})
}

// Message returns an OP_MSG with one document. answers is the ID of the request, or 0 if this is one.
func Message(answers int, d Document) []byte {
	body := append(make([]byte, 5), d.encode()...) // no flags, and a section of kind 0
	return slices.Concat(number(HeaderSize+len(body)), number(1), number(answers), number(OpMsg), body)
}

// Command returns the name of a document's first field, and its value if that is a string. doc may be cut short.
func Command(doc []byte) (name, value string) {
	if len(doc) < 5 {
		return "", ""
	}
	key, rest, _ := bytes.Cut(doc[5:], []byte{0})
	if doc[4] != typeString || len(rest) < 4 {
		return string(key), ""
	}
	text, _, _ := bytes.Cut(rest[4:], []byte{0})
	return string(key), string(text)
}

// HasBool reports whether a message contains a Boolean field with this value, at any depth.
func HasBool(message []byte, name string, value bool) bool {
	if value {
		return bytes.Contains(message, element(typeBool, name, 1))
	}
	return bytes.Contains(message, element(typeBool, name, 0))
}
