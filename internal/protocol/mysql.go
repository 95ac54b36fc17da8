package protocol

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"slices"
)

// mysql parses the protocol of MySQL and MariaDB. See https://mariadb.com/kb/en/clientserver-protocol/.
type mysql struct {
	sql       sqlReader
	prepared  map[uint32]query
	preparing *query // by last; may be nil
	last      *Request
	running   query // by last; the zero query if that runs none

	loggingIn bool
	disguised bool // encryption or compression follows
	fetching  bool // last reads from a cursor, so its reply has only rows

	status     uint16 // of the last OK packet
	attributes string // what precedes the text of each query
	usesXA     bool   // ROLLBACK does not end such a transaction

	replies int // packets of the current result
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
	myReset    = 0x1a
	myFetch    = 0x1c
	myLast     = 0x1f
)

// myEnd begins the packet after the last column, and that after the last row.
const myEnd = 0xfe

// The flags of the server's status.
const (
	myInTransaction = 1 << 0
	myAutocommit    = 1 << 1
	myMoreResults   = 1 << 3
)

// The bodies of two error packets: 1205 undoes only the statement, and 1213 the transaction.
const (
	myDeadlockCode = "\xff\xbd\x04"
	myDeadlock     = myDeadlockCode + "#40001Deadlock found when trying to get lock; try restarting transaction (" + refusedBy + ")"
	myTimeout      = "\xff\xb5\x04#HY000Lock wait timeout exceeded; try restarting transaction (" + refusedBy + ")"
)

// myMaxPacket is the size of a packet that is continued in the next.
const myMaxPacket = myHeaderSize + 1<<24 - 1

// The capabilities of a client that hide what follows: zlib, TLS and zstd.
const myDisguises = 1<<5 | 1<<11 | 1<<26

func newMySQL() parser {
	return &mysql{sql: newSQLReader(myDialect), prepared: make(map[uint32]query), status: myAutocommit}
}

func myEncode(number byte, body string) []byte {
	return append(binary.LittleEndian.AppendUint32(nil, uint32(len(body))|uint32(number)<<24), body...)
}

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
		return myDialect.isSQL(myText(body))
	default:
		return body[0] == myExecute && len(body) >= 10 || body[0] == myClose && len(body) == 5
	}
}

func myHasText(packet []byte) bool {
	isCommand := len(packet) > myHeaderSize && packet[3] == 0
	return isCommand && (packet[4] == myQuery || packet[4] == myPrepare)
}

// myText returns the text of a query, which may follow an empty list of attributes.
func myText(body []byte) string { return string(bytes.TrimPrefix(body[1:], []byte{0, 1})) }

func (p *mysql) request(b []byte) frame {
	if p.disguised {
		return confused
	}
	if len(b) < myHeaderSize {
		return short
	}
	size := mySize(b)
	packet, ok := head(b, size)
	if ok && myHasText(packet) {
		packet, ok = whole(b, size)
	}
	var r *Request
	switch {
	case !ok:
		return short
	case p.last == nil && myIsLogin(packet):
		r, p.loggingIn, p.disguised = handshake("log in"), true, binary.LittleEndian.Uint32(b[4:])&myDisguises != 0
	case b[3] != 0 && p.loggingIn:
		r = handshake("authenticate")
	case b[3] != 0: // more of a large command, or a file
		return frame{size: size, of: p.last}
	case size == myHeaderSize || b[4] == 0 || b[4] > myLast:
		return confused
	case b[4] == myQuit, b[4] == myClose, b[4] == myLongData: // these have no reply
		return frame{size: size}
	default:
		r = p.command(packet[myHeaderSize:], size)
	}
	p.last, p.replies, p.rowsAt = r, 0, 0
	return opening(size, r)
}

// command describes the body of a packet that has size bytes.
func (p *mysql) command(body []byte, size int) *Request {
	r := named(fmt.Sprintf("MySQL command %#x", body[0]), "", body[:min(len(body), window-myHeaderSize)])
	var prepares *query
	p.running = query{}
	switch {
	case body[0] == myPing:
		r.Commands, r.Ping = []Command{{Verb: "ping"}}, true
	case body[0] == myPrepare:
		prepares = new(p.sql.read(myText(body)))
		r.Commands[0] = prepares.command
		r.Commands[0].Verb, r.Access = "prepare", readOnly
	case body[0] == myQuery:
		p.query(r, body)
		r.Oversized = r.Refuse == nil && size > maxWhole
	case body[0] == myExecute && len(body) > 4:
		p.execute(r, body)
	}
	if size == myMaxPacket && r.Refuse != nil { // the number of the reply's packet depends on how many follow
		r.Refuse, r.Deadlock = nil, nil
		r.Oversized = true
	}
	p.preparing, p.loggingIn = prepares, false
	p.fetching = body[0] == myFetch
	return r
}

// query describes a command that has its text. Of several statements, the first that may wait is refused, since each could be
// committed on its own. Those before it run, so that a BEGIN leaves its transaction open.
func (p *mysql) query(r *Request, body []byte) {
	text := myText(body)
	q := p.sql.read(text)
	r.Access, p.running = q.access, q
	p.attributes = string(body[1 : len(body)-len(text)])
	if q.command.Object != "" {
		r.Commands = []Command{q.command}
	}
	status := p.status
	for _, s := range q.statements {
		switch s.role {
		case begins:
			status |= myInTransaction
		case commits, rollsBack:
			status &^= myInTransaction
		case controlsXA:
			p.usesXA = true
		}
		if s.mayWait() {
			before := p.queryOf(text[:s.at])
			r.Refuse = refuseMySQL(myTimeout, before+myNothing)
			if p.canRollBack(status) {
				r.Deadlock = refuseMySQL(myDeadlock, before+myRollback)
			}
			return
		}
	}
}

// execute describes the execution of a prepared statement.
func (p *mysql) execute(r *Request, body []byte) {
	id := body[1:5]
	q, ok := p.prepared[binary.LittleEndian.Uint32(id)]
	if !ok && p.preparing != nil { // MariaDB has an ID for "the statement just prepared"
		q = *p.preparing
	}
	r.Commands, r.Text, r.Access = nil, string(body[5:]), q.access
	p.running = q
	if q.command.Object != "" {
		r.Commands = []Command{q.command}
	}
	if !slices.ContainsFunc(q.statements, statement.mayWait) {
		return
	}
	// Like an execution, this discards the large arguments that were sent ahead.
	reset := string(append([]byte{myReset}, id...))
	r.Refuse = refuseMySQL(myTimeout, reset)
	if p.canRollBack(p.status) {
		r.Deadlock = refuseMySQL(myDeadlock, reset, p.queryOf(myRollback))
	}
}

// queryOf returns the body of a query.
func (p *mysql) queryOf(text string) string { return string([]byte{myQuery}) + p.attributes + text }

// canRollBack reports whether the next statement is in a transaction that ROLLBACK ends.
func (p *mysql) canRollBack(status uint16) bool {
	inTransaction := status&myInTransaction != 0 || status&myAutocommit == 0
	return inTransaction && !p.usesXA
}

// The statements that take the place of a refused one.
const (
	myNothing  = "DO 0 -- " + refusedBy
	myRollback = "ROLLBACK AND NO CHAIN NO RELEASE -- " + refusedBy
)

// refuseMySQL sends other commands instead of the request. Each reply ends with an OK packet that reports no changes. The last of
// those becomes failure, and the others are dropped.
func refuseMySQL(failure string, commands ...string) func([]byte) Refusal {
	return func([]byte) (r Refusal) {
		for _, body := range commands {
			r.Forward = append(r.Forward, myEncode(0, body)...)
		}
		left := len(commands)
		r.Rewrite = func(piece []byte) []byte {
			body := piece[min(myHeaderSize, len(piece)):]
			status, ok := myStatus(body)
			isLast := ok && status&myMoreResults == 0
			if !isLast || !bytes.HasPrefix(body, []byte{0, 0, 0}) {
				return piece
			}
			if left--; left > 0 {
				return nil
			}
			return myEncode(piece[3], failure)
		}
		return r
	}
}

// myStatus returns the status in the body of an OK packet. ok is false if it is not one.
func myStatus(body []byte) (status uint16, ok bool) {
	if len(body) == 0 || body[0] != 0 {
		return 0, false
	}
	rest := mySkipNumber(mySkipNumber(body[1:])) // the affected rows, and the last ID
	if len(rest) < 4 {
		return 0, false
	}
	return binary.LittleEndian.Uint16(rest), true
}

// mySkipNumber returns what follows a length-encoded integer.
func mySkipNumber(b []byte) []byte {
	size := 1
	switch {
	case len(b) == 0:
	case b[0] == 0xfc:
		size += 2
	case b[0] == 0xfd:
		size += 3
	case b[0] == 0xfe:
		size += 8
	}
	return b[min(size, len(b)):]
}

// conclude notes the effect of the last request.
func (p *mysql) conclude(e Effect) {
	if p.last != nil {
		p.last.Effect = e
	}
}

func (p *mysql) reply(b []byte) frame {
	needed := myHeaderSize + 5
	if p.replies == 0 { // a refusal replaces an OK packet as a whole
		needed = window
	}
	if len(b) < myHeaderSize {
		return short
	}
	size := mySize(b)
	beginsResult := p.replies == 0 && !p.loggingIn && !p.fetching
	if beginsResult && size > window { // no result begins with so much
		return confused
	}
	if len(b) < min(size, needed) {
		return short
	}
	body := b[myHeaderSize:min(size, len(b))]
	switch status, isOK := myStatus(body); {
	case bytes.HasPrefix(body, []byte(myDeadlockCode)):
		p.status &^= myInTransaction
		p.conclude(Effect{Transaction: RolledBack})
	case !beginsResult || len(body) == 0:
	case body[0] == 0 && len(body) > 4 && p.preparing != nil:
		p.prepared[binary.LittleEndian.Uint32(body[1:])] = *p.preparing
	case isOK:
		if p.status = status; status&myMoreResults == 0 {
			countsRows := len(p.running.statements) == 1 && p.running.access.Tables != nil
			p.conclude(Effect{transactionAfter(status&myInTransaction != 0, p.running.end()), countsRows && body[1] == 0})
		}
		return frame{size: size, of: p.last}
	case len(body) == 2 && body[1] == 0, len(body) == 4 && body[0] == 0xfc && body[3] == 0: // MariaDB leaves out the columns that the client knows
		p.rowsAt = 1
	case body[0] == 0xfc && (len(body) == 3 || len(body) == 4): // a number of columns above 250 follows in two bytes
		p.rowsAt = 1 + int(binary.LittleEndian.Uint16(body[1:]))
	case len(body) <= 2: // the number of columns
		p.rowsAt = 1 + int(body[0])
	}
	const eofSize = myHeaderSize + 5 // servers that send no packet after the columns send a longer one after the rows
	endsColumns := p.replies == p.rowsAt && size == eofSize
	p.replies++
	inRows := 0 < p.rowsAt && p.rowsAt < p.replies
	isEnd := len(body) > 0 && body[0] == myEnd && size < myMaxPacket // a row begins so only if a value has 16 MiB
	if inRows && isEnd && !endsColumns {                             // another result may follow
		p.replies, p.rowsAt = 0, 0
	}
	return frame{size: size, of: p.last, payload: inRows && !isEnd}
}
