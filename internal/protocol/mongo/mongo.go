// Package mongo has as much of MongoDB's wire protocol and of BSON as it takes to name a command, and to send a simple one.
// The official driver would be linked into every test binary. See https://bsonspec.org/spec.html.
package mongo

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"io"
	"slices"
	"strconv"
)

// A message begins with four numbers: its size, its ID, the ID that it answers, and its operation.
const (
	HeaderSize = 16
	OpMsg      = 2013
)

// A Field is an element of a document. Its value is a bool, an int, an int64, a string, a UUID, a Document or an Array.
type Field struct {
	Name  string
	Value any
}

// A Document is a list of fields.
type Document []Field

// An Array is a list of values, of the same types as those of fields.
type Array []any

// A UUID identifies a session.
type UUID [16]byte

// uuidHeader has the size of a UUID, and its subtype among binary values.
var uuidHeader = []byte{16, 0, 0, 0, 4}

// The types of values.
const (
	typeString   = 0x02
	typeDocument = 0x03
	typeArray    = 0x04
	typeBinary   = 0x05
	typeBool     = 0x08
	typeInt      = 0x10
	typeInt64    = 0x12
)

func number(n int) []byte { return binary.LittleEndian.AppendUint32(nil, uint32(n)) }

func element(kind byte, name string, value ...byte) []byte {
	return slices.Concat([]byte{kind}, []byte(name+"\x00"), value)
}

func boolElement(name string, value bool) []byte {
	if value {
		return element(typeBool, name, 1)
	}
	return element(typeBool, name, 0)
}

func (a Array) encode() []byte {
	var d Document
	for i, value := range a {
		d = append(d, Field{strconv.Itoa(i), value})
	}
	return d.encode()
}

func (d Document) encode() []byte {
	var b []byte
	for _, f := range d {
		switch v := f.Value.(type) {
		case int:
			b = append(b, element(typeInt, f.Name, number(v)...)...)
		case int64:
			b = append(b, element(typeInt64, f.Name, binary.LittleEndian.AppendUint64(nil, uint64(v))...)...)
		case bool:
			b = append(b, boolElement(f.Name, v)...)
		case UUID:
			b = append(b, element(typeBinary, f.Name, slices.Concat(uuidHeader, v[:])...)...)
		case string:
			b = append(b, element(typeString, f.Name, append(number(len(v)+1), v+"\x00"...)...)...)
		case Document:
			b = append(b, element(typeDocument, f.Name, v.encode()...)...)
		case Array:
			b = append(b, element(typeArray, f.Name, v.encode()...)...)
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

// maxReply is how many bytes of a reply Run reads at most.
const maxReply = 1 << 20

// Run sends a command to the database admin, and returns the reply, even if that reports an error.
func Run(conn io.ReadWriter, command Document) ([]byte, error) {
	if _, err := conn.Write(Message(0, append(slices.Clip(command), Field{"$db", "admin"}))); err != nil {
		return nil, err
	}
	var size [4]byte // includes itself
	if _, err := io.ReadFull(conn, size[:]); err != nil {
		return nil, err
	}
	return io.ReadAll(io.LimitReader(conn, min(int64(binary.LittleEndian.Uint32(size[:]))-4, maxReply)))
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
	return bytes.Contains(message, boolElement(name, value))
}

// String returns the first string field of a message with this name, at any depth, or "".
func String(message []byte, name string) string {
	_, rest, _ := bytes.Cut(message, element(typeString, name))
	text, _, _ := bytes.Cut(rest[min(4, len(rest)):], []byte{0}) // after its size
	return string(text)
}

// UUIDs returns all UUID fields of a message with this name, at any depth.
func UUIDs(message []byte, name string) (all []UUID) {
	for _, rest := range bytes.Split(message, element(typeBinary, name, uuidHeader...))[1:] {
		if len(rest) >= len(UUID{}) {
			all = append(all, UUID(rest))
		}
	}
	return all
}
