package protocol

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"fmt"
	"strings"
)

// mysql parses the protocol of MySQL and MariaDB. See https://mariadb.com/kb/en/clientserver-protocol/.
type mysql struct {
	prepared  map[uint32]statement
	preparing statement // by last
	last      *Request

	loggingIn bool
	disguised bool // encryption or compression follows
	longData  bool // the server has arguments for the next execution already

	replies int // packets since last
	rowsAt  int // the first of those that has a row; 0 if none has
}

const myHeaderSize = 4 // the length of the rest, and the packet's number within its exchange

// The commands.
const (
	myQuit     = 0x01
	myQuery    = 0x03
	myPing     = 0x0e
	myPrepare  = 0x16
	myExecute  = 0x17
	myLongData = 0x18
	myClose    = 0x19
	myLast     = 0x1f
)

// myEnd begins the packet after the last column, and that after the last row.
const myEnd = 0xfe

// The capabilities of a client that hide what follows: zlib, TLS and zstd.
const myDisguises = 1<<5 | 1<<11 | 1<<26

func newMySQL() parser { return &mysql{prepared: make(map[uint32]statement)} }

func mySize(b []byte) int { return myHeaderSize + int(binary.LittleEndian.Uint32(b)&(1<<24-1)) }

func myIsLogin(b []byte) bool {
	const protocol41 = 1 << 9
	return len(b) >= 36 && b[3] == 1 && binary.LittleEndian.Uint32(b[4:])&protocol41 != 0 && bytes.Equal(b[13:32], make([]byte, 19))
}

func beginsMySQL(b []byte) bool {
	if len(b) <= myHeaderSize || mySize(b) <= myHeaderSize || mySize(b) > len(b) {
		return false
	}
	switch body := b[myHeaderSize:mySize(b)]; {
	case b[3] != 0:
		return myIsLogin(b)
	case body[0] == myQuery, body[0] == myPrepare:
		return myStatement(body).isSQL()
	default:
		return body[0] == myExecute && len(body) >= 10 || body[0] == myClose && len(body) == 5
	}
}

// myStatement returns the text of a query, which may follow an empty list of attributes.
func myStatement(body []byte) statement {
	return statementOf(strings.TrimPrefix(string(body[1:]), "\x00\x01"))
}

func (p *mysql) request(b []byte) frame {
	if p.disguised {
		return confused
	}
	if len(b) < myHeaderSize {
		return short
	}
	size := mySize(b)
	packet, ok := head(b, size)
	var r *Request
	switch {
	case !ok:
		return short
	case p.last == nil && myIsLogin(packet):
		r, p.loggingIn, p.disguised = named("log in", "", nil), true, binary.LittleEndian.Uint32(b[4:])&myDisguises != 0
	case b[3] != 0 && p.loggingIn:
		r = named("authenticate", "", nil)
	case b[3] != 0: // more of a large command, or a file
		return frame{size: size, of: p.last}
	case size == myHeaderSize || b[4] == 0 || b[4] > myLast:
		return confused
	case b[4] == myQuit, b[4] == myClose, b[4] == myLongData: // these have no reply
		p.longData = p.longData || b[4] == myLongData
		return frame{size: size}
	default:
		r = p.command(packet[myHeaderSize:], size)
	}
	p.last, p.replies, p.rowsAt = r, 0, 0
	return opening(size, r)
}

// command describes the body of a packet that has size bytes.
func (p *mysql) command(body []byte, size int) *Request {
	r := named(fmt.Sprintf("MySQL command %#x", body[0]), "", body)
	var executes, prepares statement
	switch {
	case body[0] == myPing:
		r.Commands, r.Ping = []Command{{Verb: "ping"}}, true
	case body[0] == myPrepare:
		prepares = myStatement(body)
		r.Commands = []Command{{"prepare", string(prepares)}}
	case body[0] == myQuery:
		executes = myStatement(body)
	case body[0] == myExecute && len(body) > 4:
		// MariaDB has an ID for "the statement just prepared".
		executes = cmp.Or(p.prepared[binary.LittleEndian.Uint32(body[1:])], p.preparing)
		r.Commands, r.Text = nil, string(body[5:])
	}
	if executes != "" {
		r.Commands = []Command{{Object: string(executes)}}
	}
	if executes.mayWait() && !p.longData && size < 1<<24 {
		r.Refuse = refuseMySQL
	}
	p.preparing, p.loggingIn, p.longData = prepares, false, false
	return r
}

// refuseMySQL reports a lock wait timeout. That undoes only the statement, so the transaction is as if it had never arrived.
func refuseMySQL([]byte) Refusal {
	const body = "\xff\xb5\x04#HY000Lock wait timeout exceeded; try restarting transaction (" + refusedBy + ")" // error 1205
	return Refusal{Answer: append([]byte{byte(len(body)), 0, 0, 1}, body...)}
}

func (p *mysql) reply(b []byte) frame {
	if len(b) < myHeaderSize || len(b) < min(mySize(b), myHeaderSize+5) {
		return short
	}
	size := mySize(b)
	body := b[myHeaderSize:min(size, len(b))]
	switch {
	case p.replies > 0 || len(body) == 0 || p.loggingIn:
	case size > window: // no reply begins with so much
		return confused
	case body[0] == 0 && len(body) > 4 && p.preparing != "":
		p.prepared[binary.LittleEndian.Uint32(body[1:])] = p.preparing
	case len(body) == 2 && body[1] == 0: // MariaDB leaves out the columns that the client knows
		p.rowsAt = 1
	case len(body) <= 2: // the number of columns
		p.rowsAt = 1 + int(body[0])
	}
	p.replies++
	isEnd := len(body) > 0 && body[0] == myEnd && size < 1<<24 // a row begins so only if a value has 16 MiB
	return frame{size: size, of: p.last, payload: 0 < p.rowsAt && p.rowsAt < p.replies && !isEnd}
}
