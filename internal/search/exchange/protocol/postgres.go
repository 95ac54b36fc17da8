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
	prepared map[string]statement
	waiting  []*Request // for ReadyForQuery, in order
	last     *Request

	unfinished  bool // last has more messages
	flushed     bool // last gets no ReadyForQuery of its own
	idle        bool // the server is known to be outside a transaction
	negotiating bool // the reply is one byte, which says whether encryption follows
}

const (
	pgHeaderSize = 5 // the type, and the length, which includes itself
	pgRequests   = "QPBDECSHFXdcfp"
	pgEnds       = "QSHFXdcfp" // those that end a frame
	pgReplies    = "RKS123CdcGHWDIEVnNAtsZTv"
)

func newPostgres() parser { return &postgres{prepared: make(map[string]statement)} }

func beginsPostgres(b []byte) bool {
	if pgStartup(b) != "" {
		return true
	}
	size := pgMessage(b, "QPB").size
	switch {
	case size <= pgHeaderSize || size > len(b):
		return false
	case b[0] == 'Q':
		return b[size-1] == 0 && statementOf(string(b[pgHeaderSize:size])).isSQL()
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
	lastExecute      int  // where that message begins
	end              byte // the type of the last one
	parses, executes []statement
}

func (p *postgres) request(b []byte) frame {
	if b[0] == 0 {
		return p.startup(b)
	}
	batch, problem := p.read(b)
	if batch == nil {
		return problem
	}
	// A password and the end of a COPY share the ReadyForQuery of the request before them.
	continues, replaces := p.unfinished, p.flushed || strings.IndexByte("pcf", batch.end) >= 0
	p.unfinished, p.flushed = strings.IndexByte(pgEnds, batch.end) < 0, batch.end == 'H'
	switch {
	case batch.end == 'X', (batch.end == 'c' || batch.end == 'f') && len(p.waiting) == 0: // the COPY has failed already
		return frame{size: batch.size}
	case continues, batch.end == 'd':
		return frame{size: batch.size, of: p.last, payload: batch.end == 'd'}
	case replaces && len(p.waiting) > 0:
		p.waiting = p.waiting[:len(p.waiting)-1]
	}
	p.last = batch.request(p.idle && len(p.waiting) == 0)
	p.last.Text, p.waiting = string(b[:min(batch.size, window)]), append(p.waiting, p.last)
	return opening(batch.size, p.last)
}

func (p *postgres) startup(b []byte) frame {
	switch verb := pgStartup(b); {
	case verb != "":
		size := int(binary.BigEndian.Uint32(b))
		p.last, p.negotiating = named(verb, "", nil), size == 8
		p.waiting = []*Request{p.last}
		return opening(size, p.last)
	case len(b) <= 8:
		return short
	}
	return confused
}

// read reads messages up to the end of a request or of the window. It returns nil with short or confused.
func (p *postgres) read(b []byte) (*pgBatch, frame) {
	batch := new(pgBatch)
	for batch.size < window && strings.IndexByte(pgEnds, batch.end) < 0 {
		rest := b[batch.size:]
		f := pgMessage(rest, pgRequests)
		if f.size <= 0 {
			return nil, f
		}
		message, ok := head(rest, f.size)
		if !ok {
			return nil, short
		}
		first, more, _ := strings.Cut(string(message[pgHeaderSize:]), "\x00")
		second, _, _ := strings.Cut(more, "\x00")
		switch batch.size, batch.end = batch.size+f.size, message[0]; batch.end {
		case 'Q':
			batch.executes = append(batch.executes, statementOf(first))
		case 'P':
			p.prepared[first] = statementOf(second)
			batch.parses = append(batch.parses, p.prepared[first])
		case 'B':
			batch.executes = append(batch.executes, p.prepared[second])
		case 'E':
			batch.lastExecute = batch.size - f.size
			if batch.executes == nil { // of a portal that an earlier request has bound
				batch.executes = []statement{""}
			}
		}
	}
	return batch, frame{}
}

// request describes the batch. idle says that it begins outside a transaction.
func (b *pgBatch) request(idle bool) *Request {
	switch b.end {
	case 'p':
		return named("authenticate", "", nil)
	case 'c', 'f':
		r := named("end of COPY", "", nil)
		r.Refuse = func([]byte) Refusal { return Refusal{Forward: pgEncode('f', refusedBy+"\x00")} } // CopyFail
		return r
	case 'F':
		return named("call a function", "", nil)
	}
	r, verb, statements := new(Request), "", b.executes
	if statements == nil {
		verb, statements = "prepare", b.parses
	}
	for _, s := range statements {
		if s != "" {
			r.Commands = append(r.Commands, Command{verb, string(s)})
		}
	}
	r.Ping = r.Commands == nil && (b.end == 'Q' || b.executes == nil)
	switch {
	case b.executes == nil, b.end != 'Q' && b.end != 'S':
	// An error in the first statement of a batch fails all results. Only a late one shows who does not look at each.
	case len(b.executes) > 1 && b.end == 'S' && idle && !slices.ContainsFunc(b.executes, func(s statement) bool { return !s.mayWait() }):
		r.Refuse = refuseBatch(b.size-pgHeaderSize, pgConflict) // at its implicit commit
	case len(b.executes) > 1 && b.end == 'S' && b.executes[len(b.executes)-1].mayWait():
		r.Refuse = refuseBatch(b.lastExecute, pgDeadlock)
	case b.executes[0].mayWait():
		r.Refuse = refusePostgres("SELECT 1/0 -- "+refusedBy, pgDeadlock)
	case b.executes[0].beginsWith("commit") && len(b.executes[0].words()) == 1:
		r.Refuse = refusePostgres("ROLLBACK -- "+refusedBy, pgConflict)
	}
	return r
}

// The fields of two errors.
const (
	pgDeadlock = "SERROR\x00VERROR\x00C40P01\x00Mdeadlock detected (" + refusedBy + ")\x00\x00"
	pgConflict = "SERROR\x00VERROR\x00C40001\x00Mcould not serialize access (" + refusedBy + ")\x00\x00"
)

// refuseBatch lets the first n bytes of a batch run. A syntax error then aborts the transaction, and is reported as failure.
func refuseBatch(n int, failure string) func([]byte) Refusal {
	const nonsense = "refused_by_dist"
	rewrite := func(piece []byte) []byte {
		if piece[0] == 'E' && bytes.Contains(piece, []byte(nonsense)) {
			return pgEncode('E', failure)
		}
		return piece
	}
	return func(batch []byte) Refusal {
		parse := pgEncode('P', nonsense+"\x00"+nonsense+"\x00\x00\x00")
		return Refusal{Forward: slices.Concat(batch[:min(n, len(batch))], parse, pgEncode('S', "")), Rewrite: rewrite}
	}
}

// refusePostgres has the server run a query that really aborts or ends the transaction, and passes its new status on.
func refusePostgres(query, failure string) func([]byte) Refusal {
	rewrite := func(piece []byte) []byte {
		if len(piece) != pgHeaderSize+1 || piece[0] != 'Z' {
			return nil
		}
		return append(pgEncode('E', failure), piece...)
	}
	return func([]byte) Refusal { return Refusal{Forward: pgEncode('Q', query+"\x00"), Rewrite: rewrite} }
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
	if (b[0] == 'A' || b[0] == 'E' || b[0] == 'Z') && len(b) < min(f.size, window) {
		return short
	}
	if b[0] == 'A' && f.size > pgHeaderSize+4 {
		channel, _, _ := strings.Cut(string(b[pgHeaderSize+4:min(f.size, window)]), "\x00")
		return opening(f.size, named("notification on", channel, nil))
	}
	if b[0] == 'Z' && f.size > pgHeaderSize {
		p.idle = b[pgHeaderSize] == 'I'
	}
	f.of, f.payload = p.last, b[0] == 'D' || b[0] == 'd'
	if len(p.waiting) > 0 {
		if f.of = p.waiting[0]; b[0] == 'Z' {
			p.waiting = p.waiting[1:]
		}
	}
	return f
}
