package races

import (
	"cmp"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/redis/go-redis/v9"
)

// A race has the handler of both requests, and their invariant.
type race struct {
	handle func(*request) error
	check  func(r *request, calls []error) error
}

var races = map[string]race{
	"lost-update": {inTransaction(deposit), depositsAreKept},
	"read-skew":   {inTransaction(transferOrAudit), auditAddsUp},
	"write-skew":  {inTransaction(withdraw), notOverdrawn},
	"phantom":     {inTransaction(book("bookings")), bookedOnce("bookings")},
	"lock-order":  {inTransaction(transfer), bothSucceed},
	"get-and-set": {count, countIsTwo},
	"stale-fill":  {readOrUpdate, cacheIsFresh},

	"for-update":       {inTransaction(depositForUpdate), bothAreKept},
	"unique-index":     {inTransaction(book("seats")), bookedOnce("seats")},
	"version-column":   {retried(depositIfUnchanged), bothAreKept},
	"advisory-lock":    {depositUnderAdvisoryLock, bothAreKept},
	"redis-lock":       {countUnderLock, countIsTwo},
	"deadlock-retries": {retried(inTransaction(transfer)), bothSucceed},
	"retries":          {retried(inTransaction(deposit)), bothAreKept},
}

func deposit(r *request) { r.setBalance(0, r.balance(0)+10) }

func depositsAreKept(r *request, calls []error) error {
	want := opening
	for _, err := range calls {
		if err == nil {
			want += 10
		}
	}
	if got := r.balance(0); got != want {
		return fmt.Errorf("the balance is %d, want %d", got, want)
	}
	return nil
}

func bothSucceed(_ *request, calls []error) error { return errors.Join(calls...) }

func bothAreKept(r *request, calls []error) error {
	return cmp.Or(bothSucceed(r, calls), depositsAreKept(r, calls))
}

// transfer locks the payer's account first, so the two requests lock in opposite orders.
func transfer(r *request) {
	r.add(r.Side, -10)
	r.add(1-r.Side, 10)
}

const wrongTotal = "the audit has seen a total of"

func transferOrAudit(r *request) {
	if r.Side == 0 {
		transfer(r)
	} else if total := r.balance(0) + r.balance(1); r.err == nil && total != 2*opening {
		r.err = fmt.Errorf("%s %d", wrongTotal, total)
	}
}

func auditAddsUp(_ *request, calls []error) error {
	if err := calls[1]; err != nil && strings.Contains(err.Error(), wrongTotal) {
		return err
	}
	return nil
}

// withdraw may overdraw one account, as long as the two together cover it.
func withdraw(r *request) {
	const amount = 150
	if r.balance(0)+r.balance(1) >= amount {
		r.add(r.Side, -amount)
	}
}

func notOverdrawn(r *request, _ []error) error {
	if total := r.balance(0) + r.balance(1); total < 0 {
		return fmt.Errorf("the accounts are overdrawn by %d", -total)
	}
	return nil
}

func book(table string) func(*request) {
	return func(r *request) {
		if r.query(`SELECT count(*) FROM %s WHERE id = ?`, table) == 0 {
			r.exec(`INSERT INTO %s VALUES (?, %d)`, table, r.Side)
		}
	}
}

func bookedOnce(table string) func(*request, []error) error {
	return func(r *request, _ []error) error {
		if n := r.query(`SELECT count(*) FROM %s WHERE id = ?`, table); n != 1 {
			return fmt.Errorf("the seat was booked %d times", n)
		}
		return nil
	}
}

func count(r *request) error {
	n, err := r.cache.Get(r.ctx, "count:"+r.ID).Int()
	if err != nil && !errors.Is(err, redis.Nil) {
		return err
	}
	return r.cache.Set(r.ctx, "count:"+r.ID, n+1, 0).Err()
}

func countIsTwo(r *request, _ []error) error {
	n, err := r.cache.Get(r.ctx, "count:"+r.ID).Int()
	if err == nil && n != 2 {
		return fmt.Errorf("the count is %d, want 2", n)
	}
	return err
}

// readOrUpdate is the cache-aside pattern: a reader fills the cache, and a writer invalidates it.
func readOrUpdate(r *request) error {
	key := "balance:" + r.ID
	if r.Side == 1 {
		r.add(0, 10)
		return cmp.Or(r.err, r.cache.Del(r.ctx, key).Err())
	}
	if err := r.cache.Get(r.ctx, key).Err(); !errors.Is(err, redis.Nil) {
		return err
	}
	balance := r.balance(0)
	if r.err != nil {
		return r.err
	}
	return r.cache.Set(r.ctx, key, balance, 0).Err()
}

func cacheIsFresh(r *request, _ []error) error {
	cached, err := r.cache.Get(r.ctx, "balance:"+r.ID).Int()
	if errors.Is(err, redis.Nil) {
		return nil
	}
	if stored := r.balance(0); err == nil && cached != stored {
		return fmt.Errorf("the cache has %d, and the database %d", cached, stored)
	}
	return err
}

// With its BEGIN and COMMIT, depositForUpdate has six statements.
func depositForUpdate(r *request) {
	balance := r.query(`SELECT balance FROM accounts WHERE id = ? AND n = 0 FOR UPDATE`)
	r.setBalance(0, balance+10)
	r.setBalance(1, r.balance(1)-10)
}

func depositIfUnchanged(r *request) error {
	version := r.query(`SELECT version FROM accounts WHERE id = ? AND n = 0`)
	rows := r.exec(`UPDATE accounts SET balance = %d, version = version + 1 WHERE id = ? AND n = 0 AND version = %d`, r.balance(0)+10, version)
	if r.err == nil && rows == 0 {
		return errors.New("the account has changed")
	}
	return r.err
}

func retried(handle func(*request) error) func(*request) error {
	return func(r *request) (err error) {
		for range 5 {
			if err = handle(r); err == nil {
				break
			}
		}
		return err
	}
}

func depositUnderAdvisoryLock(r *request) error {
	lock, unlock := `SELECT GET_LOCK(?, 60)`, `SELECT RELEASE_LOCK(?)`
	if r.isPostgres {
		lock, unlock = `SELECT pg_advisory_lock(hashtext(?))`, `SELECT pg_advisory_unlock(hashtext(?))`
	}
	conn, err := r.db.Conn(r.ctx) // the lock belongs to a session
	if err != nil {
		return err
	}
	defer conn.Close()
	r.conn = conn
	r.exec(lock)
	deposit(r)
	r.exec(unlock)
	return r.err
}

func countUnderLock(r *request) error {
	for tick := time.Tick(5 * time.Millisecond); ; <-tick {
		locked, err := r.cache.SetNX(r.ctx, "lock:"+r.ID, r.Side, time.Minute).Result()
		if err != nil { // also when the request has timed out
			return err
		}
		if locked {
			return errors.Join(count(r), r.cache.Del(r.ctx, "lock:"+r.ID).Err())
		}
	}
}
