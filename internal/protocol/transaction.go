package protocol

// This file says what becomes of the writes of SQL.

// An Effect is what a server has reported at the end of a reply. The zero Effect is unknown.
type Effect struct {
	// Transaction is the state of all writes on the connection since its last commit or rollback, with those of the request.
	Transaction Transaction
	// NoRows says that the request has only run statements which count the rows that they change, and has changed none.
	NoRows bool
}

// A Transaction is the state of some writes. The zero Transaction is unknown.
type Transaction int

// The states. A statement outside a transaction is committed at once.
const (
	Open Transaction = iota + 1
	Committed
	RolledBack
)

// transactionAfter returns the state after a request. isOpen is the server's status, which cannot tell a commit from a rollback,
// nor a transaction from the next. end is commits or rollsBack if the request has done that.
func transactionAfter(isOpen bool, end role) Transaction {
	switch {
	case end == commits:
		return Committed
	case isOpen:
		return Open
	case end == rollsBack:
		return RolledBack
	}
	return Committed
}

// end returns commits if a statement of the query does, or else rollsBack if one does that.
func (q query) end() (end role) {
	for _, s := range q.statements {
		if s.role == commits || s.role == rollsBack && end != commits {
			end = s.role
		}
	}
	return end
}

// A pgResult follows the replies of PostgreSQL up to a ReadyForQuery.
type pgResult struct {
	end            role
	noRows, others bool // some statement has changed no row, and some has another result
}

// add notes the tag of a CommandComplete. That of a COMMIT is ROLLBACK if the transaction has failed.
func (r *pgResult) add(tag string) {
	switch tag {
	case "INSERT 0 0", "UPDATE 0", "DELETE 0", "MERGE 0":
		r.noRows = true
		return
	case "COMMIT":
		r.end = commits
	case "ROLLBACK":
		r.fail()
	}
	r.others = true
}

// fail notes an error.
func (r *pgResult) fail() {
	if r.end != commits {
		r.end = rollsBack
	}
}

func (r pgResult) effect(isOpen bool) Effect {
	return Effect{Transaction: transactionAfter(isOpen, r.end), NoRows: r.noRows && !r.others}
}
