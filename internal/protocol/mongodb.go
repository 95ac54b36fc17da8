package protocol

import (
	"encoding/binary"
	"slices"
	"strings"

	"github.com/distkit/dist/internal/protocol/mongo"
)

// mongodb parses MongoDB's wire protocol. Drivers have one request at a time on a connection.
// See https://www.mongodb.com/docs/manual/reference/mongodb-wire-protocol/.
type mongodb struct{ last *Request }

const (
	mongoQuery      = 2004 // by now, only for the first hello
	mongoCompressed = 2012
	mongoMaxSize    = 64 << 20
	mongoMoreToCome = 1 << 1 // the request gets no reply
)

func beginsMongoDB(b []byte) bool {
	if len(b) < mongo.HeaderSize {
		return false
	}
	size, answers, op := mongoInt(b), mongoInt(b[8:]), mongoInt(b[12:])
	return mongo.HeaderSize+5 < size && size <= mongoMaxSize && answers == 0 && (op == mongo.OpMsg || op == mongoQuery || op == mongoCompressed)
}

func mongoInt(b []byte) int { return int(int32(binary.LittleEndian.Uint32(b))) }

func (p *mongodb) request(b []byte) frame {
	if len(b) < mongo.HeaderSize {
		return short
	}
	if !beginsMongoDB(b) {
		return confused
	}
	message, ok := whole(b, mongoInt(b))
	if !ok {
		return short
	}
	id, body := mongoInt(b[4:]), message[mongo.HeaderSize:]
	p.last = &Request{Text: string(body[:min(len(body), window-mongo.HeaderSize)])}
	document := mongoDocument(mongoInt(b[12:]), body)
	name, collection := mongo.Command(document)
	if name != "" {
		p.last.Commands = []Command{{Verb: name, Object: collection}}
	}
	p.last.Access = mongoAccess(name, collection)
	p.last.Ping = slices.Contains([]string{"hello", "ismaster", "ping", "endsessions"}, strings.ToLower(name))
	takesLocks := slices.Contains([]string{"insert", "update", "delete", "findAndModify", "find", "aggregate", "count", "distinct"}, name)
	awaitsReply := mongoInt(b[12:]) == mongo.OpMsg && body[0]&mongoMoreToCome == 0
	isCutShort := len(document) < 4 || mongoInt(document) > len(document)
	switch {
	case !awaitsReply, mongo.HasBool(document, "autocommit", false): // in a transaction, a real error would abort that
	case isCutShort: // the mark of a transaction may be still to come
		p.last.Oversized = takesLocks || name == ""
	case takesLocks:
		p.last.Refuse = func([]byte) Refusal { return refuseMongoDB(id) }
	}
	return opening(mongoInt(b), p.last)
}

// mongoDocument returns the beginning of a message's command, or nil.
func mongoDocument(op int, body []byte) []byte {
	switch rest := body[4:]; op { // after the flags
	case mongoQuery: // a collection and two numbers come first
		return rest[min(slices.Index(rest, 0)+9, len(rest)):]
	case mongo.OpMsg: // sequences of documents may come first
		for len(rest) > 5 && rest[0] == 1 && 0 < mongoInt(rest[1:]) && mongoInt(rest[1:]) < len(rest) {
			rest = rest[1+mongoInt(rest[1:]):]
		}
		if len(rest) > 0 && rest[0] == 0 {
			return rest[1:]
		}
	}
	return nil
}

// refuseMongoDB reports that a lock was not to be had, before anything was done.
func refuseMongoDB(id int) Refusal {
	return Refusal{Answer: mongo.Message(id, mongo.Document{
		{Name: "ok", Value: 0}, {Name: "code", Value: 24}, {Name: "codeName", Value: "LockTimeout"},
		{Name: "errmsg", Value: "Unable to acquire lock (" + refusedBy + ")"},
	})}
}

func (p *mongodb) reply(b []byte) frame { return frame{size: len(b), of: p.last} }
