package protocol

import (
	"bytes"
	"encoding/binary"
	"slices"
	"strings"
)

// postgres parses version 3 of PostgreSQL's protocol. A request is a query, or all messages up to a Sync or a Flush.
// See https://www.postgresql.org/docs/current/protocol-flow.html.
type postgres struct {
	sql      sqlReader
	prepared map[string]query
	waiting  []*Request // for ReadyForQuery, in order
	last     *Request
	result   pgResult // of the first that is waiting

	unfinished  bool // last has more messages
	flushed     bool // last gets no ReadyForQuery of its own
	extended    bool // last is not a simple query
	copying     bool // the server has asked for the rows of a COPY, which has not ended
	idle        bool // the server is known to be outside a transaction
	negotiating bool // the reply is one byte, which says whether encryption follows
}

const (
	pgHeaderSize = 5 // the type, and the length, which includes itself
	pgRequests   = "QPBDECSHFXdcfp"
	pgEnds       = "QSHFXdcfp" // those that end a frame
	pgReplies    = "RKS123CdcGHWDIEVnNAtsZTv"
)

func newPostgres() parser {
	return &postgres{sql: newSQLReader(pgDialect), prepared: make(map[string]query)}
}

func beginsPostgres(b []byte) bool {
	if pgStartup(b) != "" {
		return true
	}
	size := pgMessage(b, "QPB").size
	switch {
	case size <= pgHeaderSize || size > len(b):
		return false
	case b[0] == 'Q':
		return b[size-1] == 0 && pgDialect.isSQL(string(b[pgHeaderSize:size]))
	}
	return pgMessage(b[size:], "BDESH").size > 0
}

// pgStartup names the first message of a connection, which has no type. It returns "" for any other.
func pgStartup(b []byte) string {
	switch {
	case len(b) < 8 || b[0] != 0 || b[1] != 0:
	case string(b[4:8]) == "\x04\xd2\x16\x2e":
		return "cancel"
	case string(b[4:7]) == "\x04\xd2\x16":
		return "ask for encryption"
	case string(b[4:7]) == "\x00\x03\x00" && len(b) > 8 && b[8] >= 'A': // a parameter follows, unlike in Kafka's Metadata
		return "log in"
	}
	return ""
}

// pgMessage measures a message that has one of some types.
func pgMessage(b []byte, types string) frame {
	if len(b) > 0 && strings.IndexByte(types, b[0]) < 0 {
		return confused
	}
	if len(b) < pgHeaderSize {
		return short
	}
	if n := binary.BigEndian.Uint32(b[1:]); 4 <= n && n <= 1<<30 {
		return frame{size: 1 + int(n)}
	}
	return confused
}

func pgEncode(kind byte, body string) []byte {
	return append(binary.BigEndian.AppendUint32([]byte{kind}, uint32(4+len(body))), body...)
}

// A pgBatch is the messages of one frame.
type pgBatch struct {
	size             int
	end              byte      // the type of the last one
	parses, executes []Command // of those that begin in the window, or else of the first
	access           Access
	statements       []statement // that are executed, with offsets in the frame
	uncounted        bool        // see query
	isSimple         bool        // its only message is a query
}

func (p *postgres) request(b []byte) frame {
	if b[0] == 0 {
		return p.startup(b)
	}
	measured := pgMeasure(b)
	if measured.size <= 0 {
		return measured
	}
	batch := p.read(b, measured.size)
	// A password and the end of a COPY share the ReadyForQuery of the request before them.
	continues, replaces := p.unfinished, p.flushed || strings.IndexByte("pcf", batch.end) >= 0
	p.unfinished, p.flushed = strings.IndexByte(pgEnds, batch.end) < 0, batch.end == 'H'
	switch {
	case batch.end == 'X', (batch.end == 'c' || batch.end == 'f') && len(p.waiting) == 0: // the COPY has failed already
		return frame{size: batch.size}
	case p.copying && batch.size == pgHeaderSize && (batch.end == 'S' || batch.end == 'H'):
		// The server ignores these during a COPY. If that has failed, a Sync brings the ReadyForQuery that it still waits for.
		return frame{size: batch.size, of: p.last}
	case continues, batch.end == 'd':
		if batch.uncounted && p.last != nil {
			p.last.uncounted = true
		}
		return frame{size: batch.size, of: p.last, payload: batch.end == 'd'}
	case replaces && len(p.waiting) > 0:
		p.waiting = p.waiting[:len(p.waiting)-1]
	}
	if batch.end == 'c' || batch.end == 'f' {
		// In the extended protocol, the server has ignored the first Sync of the COPY, so another follows.
		p.unfinished, p.copying = p.extended, false
	}
	p.extended = batch.end != 'Q'
	p.last = batch.request(p.idle && len(p.waiting) == 0)
	p.last.Text, p.waiting = string(b[:min(batch.size, window)]), append(p.waiting, p.last)
	return opening(batch.size, p.last)
}

func (p *postgres) startup(b []byte) frame {
	switch verb := pgStartup(b); {
	case verb != "":
		size := int(binary.BigEndian.Uint32(b))
		p.last, p.negotiating = handshake(verb), size == 8
		p.waiting = []*Request{p.last}
		return opening(size, p.last)
	case len(b) <= 8:
		return short
	}
	return confused
}

// pgMeasure measures the messages up to the end of a request, or to the one that reaches maxWhole.
func pgMeasure(b []byte) frame {
	for size := 0; ; {
		f := pgMessage(b[size:], pgRequests)
		if f.size <= 0 {
			return f
		}
		kind := b[size]
		needed := size + min(f.size, window)
		size += f.size
		if kind != 'd' { // a COPY is refused at its end
			needed = max(needed, min(size, maxWhole))
		}
		if len(b) < needed {
			return short
		}
		if size >= maxWhole || strings.IndexByte(pgEnds, kind) >= 0 {
			return frame{size: size}
		}
	}
}

// read reads the messages of a frame that pgMeasure has measured.
func (p *postgres) read(b []byte, size int) *pgBatch {
	batch := &pgBatch{access: readOnly}
	for batch.size < size {
		at := batch.size
		batch.size += pgMessage(b[at:], pgRequests).size
		batch.end = b[at]
		end := min(batch.size, max(maxWhole, at+window), len(b))
		first, more, _ := bytes.Cut(b[at+pgHeaderSize:end], []byte{0})
		second, _, _ := bytes.Cut(more, []byte{0})
		note := func(commands *[]Command, q query) {
			if at < window || *commands == nil {
				*commands = append(*commands, q.command)
			}
		}
		execute := func(q query) {
			note(&batch.executes, q)
			batch.access = batch.access.And(q.access)
			batch.uncounted = batch.uncounted || q.uncounted
		}
		switch batch.end {
		case 'Q':
			q := p.sql.read(string(first))
			execute(q)
			batch.isSimple = at == 0
			for _, s := range q.statements {
				batch.statements = append(batch.statements, statement{s.role, at + pgHeaderSize + s.at})
			}
		case 'P':
			q := p.sql.read(string(second))
			note(&batch.parses, q)
			p.prepared[string(first)] = q
		case 'B':
			q := p.prepared[string(second)]
			execute(q)
			s := statement{at: at}
			if q.statements != nil {
				s.role = q.statements[0].role
			}
			batch.statements = append(batch.statements, s)
		case 'E':
			if n := len(batch.statements); n > 0 {
				batch.statements[n-1].at = at
			} else { // an earlier request has bound the portal
				execute(query{})
			}
		}
	}
	return batch
}

// request describes the batch. idle says that it begins outside a transaction.
func (b *pgBatch) request(idle bool) *Request {
	switch b.end {
	case 'p':
		return handshake("authenticate")
	case 'c', 'f':
		r := named("end of COPY", "", nil)
		r.Refuse = func([]byte) Refusal { return Refusal{Forward: pgEncode('f', refusedBy+"\x00"), KeepRest: true} } // CopyFail
		return r
	case 'F':
		return named("call a function", "", nil)
	}
	r, verb, commands := &Request{Access: b.access, uncounted: b.uncounted}, "", b.executes
	if commands == nil {
		verb, commands = "prepare", b.parses
	}
	for _, c := range commands {
		if c.Object != "" {
			c.Verb = verb
			r.Commands = append(r.Commands, c)
		}
	}
	r.Ping = r.Commands == nil && (b.end == 'Q' || b.executes == nil)
	r.Refuse = b.refusal(idle)
	r.Oversized = r.Refuse == nil && b.size >= maxWhole
	return r
}

// refusal returns how to refuse the batch, or nil. An error in the first statement would fail all results, and only a late one
// shows who does not look at each. So the error comes as late as it can before anything is committed.
func (b *pgBatch) refusal(idle bool) func([]byte) Refusal {
	isUnfinished := strings.IndexByte(pgEnds, b.end) < 0
	// After a Flush, the error could not be told from the replies to the next request.
	endsInSync := b.end == 'S' || isUnfinished
	if b.statements == nil || (!b.isSimple && !endsInSync) {
		return nil
	}
	if b.statements[0].role == commits {
		return refuseCommit
	}
	onlyData := !slices.ContainsFunc(b.statements, func(s statement) bool { return s.role != usesData })
	commitsAtSync := b.end == 'S' && idle && onlyData
	if commitsAtSync && len(b.statements) > 1 {
		return refuseBatch(b.size-pgHeaderSize, pgConflict)
	}
	at := -1
	for _, s := range b.statements {
		if s.role == commits && at >= 0 {
			break
		}
		if s.mayWait() {
			at = s.at
		}
	}
	switch {
	case at < 0:
		return nil
	case b.isSimple:
		return refuseQuery(at)
	}
	return refuseBatch(at, pgDeadlock)
}

// The fields of two errors.
const (
	pgDeadlock = "SERROR\x00VERROR\x00C40P01\x00Mdeadlock detected (" + refusedBy + ")\x00\x00"
	pgConflict = "SERROR\x00VERROR\x00C40001\x00Mcould not serialize access (" + refusedBy + ")\x00\x00"
)

// pgFailing is a statement that aborts the transaction when its turn comes. A syntax error would also fail those before it.
const pgFailing = "SELECT " + missingName

// reportAs returns a Rewrite that replaces the error of pgFailing.
func reportAs(failure string) func([]byte) []byte {
	return func(piece []byte) []byte {
		if piece[0] == 'E' && bytes.Contains(piece, []byte(missingName)) {
			return pgEncode('E', failure)
		}
		return piece
	}
}

// refuseBatch inserts an error after the first n bytes of a batch. The server then skips all messages up to the Sync.
func refuseBatch(n int, failure string) func([]byte) Refusal {
	return func(batch []byte) Refusal {
		parse := pgEncode('P', missingName+"\x00"+pgFailing+"\x00\x00\x00")
		return Refusal{Forward: slices.Concat(batch[:n], parse, batch[n:]), KeepRest: true, Rewrite: reportAs(failure)}
	}
}

// refuseQuery ends a simple query with an error after the first n bytes of its message.
func refuseQuery(n int) func([]byte) Refusal {
	return func(message []byte) Refusal {
		text := string(message[pgHeaderSize:n]) + pgFailing
		return Refusal{Forward: pgEncode('Q', text+"\x00"), Rewrite: reportAs(pgDeadlock)}
	}
}

// refuseCommit has the server roll back, and passes its new status on.
func refuseCommit([]byte) Refusal {
	rewrite := func(piece []byte) []byte {
		if len(piece) != pgHeaderSize+1 || piece[0] != 'Z' {
			return nil
		}
		return append(pgEncode('E', pgConflict), piece...)
	}
	return Refusal{Forward: pgEncode('Q', "ROLLBACK -- "+refusedBy+"\x00"), Rewrite: rewrite}
}

func (p *postgres) reply(b []byte) frame {
	if p.negotiating {
		p.negotiating = false
		return frame{size: 1, of: p.last}
	}
	f := pgMessage(b, pgReplies)
	if f.size <= 0 {
		return f
	}
	// The server sends its rows whenever a buffer is full, so the rest of one may take long.
	if strings.IndexByte("ACEZ", b[0]) >= 0 && len(b) < min(f.size, window) {
		return short
	}
	if b[0] == 'A' && f.size > pgHeaderSize+4 {
		channel, _, _ := strings.Cut(string(b[pgHeaderSize+4:min(f.size, window)]), "\x00")
		return opening(f.size, named("notification on", channel, nil))
	}
	var effect Effect
	switch {
	case b[0] == 'C':
		tag, _, _ := strings.Cut(string(b[pgHeaderSize:min(f.size, window)]), "\x00")
		p.result.add(tag)
	case b[0] == 'E':
		p.result.fail()
	case b[0] == 'G':
		p.copying = true
	case b[0] == 'Z' && f.size > pgHeaderSize:
		p.idle, p.copying = b[pgHeaderSize] == 'I', false
		effect, p.result = p.result.effect(!p.idle), pgResult{}
	}
	f.of, f.payload = p.last, b[0] == 'D' || b[0] == 'd'
	if len(p.waiting) > 0 {
		if f.of = p.waiting[0]; b[0] == 'Z' {
			effect.NoRows = effect.NoRows && !f.of.uncounted
			f.of.Effect, p.waiting = effect, p.waiting[1:]
		}
	}
	return f
}
