package oplog

import (
	"bytes"
	"strconv"
)

// scan decodes the lines that WriteTo usually writes, several times faster than encoding/json: keys
// in its order, no spaces, and no escapes. It reports false for any other line, valid or not.
func (o *savedOp) scan(line []byte) bool {
	s := scanner{rest: line}
	*o = savedOp{
		Client: s.integer(`{"client":`), Node: s.text(`,"node":`), Outcome: s.text(`,"outcome":`),
		Call: s.integer(`,"call":`), Return: s.integer(`,"return":`), Final: s.skip(`,"final":true`), Doubtful: s.skip(`,"doubtful":true`),
	}
	for more := s.skip(`,"steps":[`); more && !s.bad; more = !s.skip("]") && s.need(",") {
		s.need(`{"f":`)
		step := savedStep{F: s.text(""), Key: s.value(`,"key":`), Old: s.value(`,"old":`), Value: s.value(`,"value":`)}
		if s.skip(`,"list":`) {
			step.List = s.rest
			for more := s.need("[") && !s.skip("]"); more && !s.bad; more = !s.skip("]") && s.need(",") {
				s.value("")
			}
			step.List = step.List[:len(step.List)-len(s.rest)]
		}
		step.Position = s.value(`,"position":`)
		s.need("}")
		o.Steps = append(o.Steps, step)
	}
	o.Text, o.Error = s.text(`,"text":`), s.text(`,"error":`)
	return !s.bad && string(s.rest) == "}"
}

type scanner struct {
	rest []byte
	bad  bool
}

func (s *scanner) skip(prefix string) bool {
	found := len(s.rest) >= len(prefix) && string(s.rest[:len(prefix)]) == prefix
	if found {
		s.rest = s.rest[len(prefix):]
	}
	return found
}

func (s *scanner) need(prefix string) bool {
	s.bad = !s.skip(prefix) || s.bad
	return !s.bad
}

// value returns the null, natural number or plain string that follows key; nil if key is not next.
func (s *scanner) value(key string) []byte {
	if !s.skip(key) {
		return nil
	}
	from := s.rest
	span := func(low, high byte) {
		for len(s.rest) > 0 && s.rest[0] >= low && s.rest[0] <= high && s.rest[0] != '"' && s.rest[0] != '\\' {
			s.rest = s.rest[1:]
		}
	}
	if s.skip(`"`) {
		span(' ', '~')
		s.need(`"`)
	} else if !s.skip("null") && !s.skip("0") {
		span('0', '9')
	}
	s.bad = s.bad || len(from) == len(s.rest)
	return from[:len(from)-len(s.rest)]
}

func (s *scanner) text(key string) string {
	v := s.value(key)
	s.bad = s.bad || len(v) > 0 && v[0] != '"'
	return string(bytes.Trim(v, `"`))
}

func (s *scanner) integer(key string) *int64 {
	n, err := strconv.ParseInt(string(s.value(key)), 10, 64)
	s.bad = s.bad || err != nil
	return &n
}
