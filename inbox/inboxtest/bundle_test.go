package inboxtest_test

import (
	"context"
	"fmt"
	"runtime"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/jackc/pgx/v5"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox/inboxtest"
	"github.com/semel-go/semel/internal/testkit"
	"github.com/semel-go/semel/internal/testkit/services"
)

func TestMain(m *testing.M) { testkit.VerifyTestMain(m) }

const (
	tables = `
		CREATE TABLE accounts (id serial PRIMARY KEY, name text UNIQUE);
		CREATE TABLE entries (id serial, account int REFERENCES accounts, amount int, note text, at timestamptz DEFAULT now());
		CREATE TABLE totals (total int);
		INSERT INTO totals VALUES (0)`
	insert = `INSERT INTO entries (amount) VALUES ($1)`
	add    = `UPDATE totals SET total = total + $1`
	set    = `UPDATE totals SET total = $1`
)

// recorder captures the failure of a test.
type recorder struct {
	testing.TB
	text string
}

func (r *recorder) Errorf(format string, args ...any) { r.text += fmt.Sprintf(format, args...) }

func (r *recorder) Fatalf(format string, args ...any) {
	r.Errorf(format, args...)
	runtime.Goexit()
}

func failureOf(t *testing.T, test func(testing.TB)) string {
	r := &recorder{TB: t}
	var running sync.WaitGroup
	running.Go(func() { test(r) })
	running.Wait()
	t.Log(r.text)
	return r.text
}

type testBundle struct {
	db    *inboxtest.DB
	calls atomic.Int64
}

func setup(t *testing.T) *testBundle {
	return &testBundle{db: inboxtest.DatabaseOn(t, services.Postgres(t), tables)}
}

// check returns the reported mistake, or "".
func (b *testBundle) check(t *testing.T, handle func(payment) error, options ...inboxtest.Option) string {
	newHandler := func() handler.Func {
		memory := new(sync.Map)
		return handler.JSON(func(ctx context.Context, tx pgx.Tx, amount int, msg *handler.Message) error {
			return handle(payment{b, ctx, tx, msg, amount, memory})
		})
	}
	options = append(options, inboxtest.Effect(`SELECT * FROM entries`), inboxtest.Effect(`SELECT * FROM totals`),
		inboxtest.Calls(func() int { return int(b.calls.Load()) }))
	return failureOf(t, func(t testing.TB) { inboxtest.CheckNew(t, b.db, newHandler, options...) })
}

// payment holds the arguments and dependencies of a handler.
type payment struct {
	*testBundle
	ctx    context.Context
	tx     pgx.Tx
	msg    *handler.Message
	amount int
	memory *sync.Map
}

func (p payment) exec(sql string) error {
	_, err := p.tx.Exec(p.ctx, sql, p.amount)
	return err
}

func (p payment) readThenWrite(lock string) error {
	if err := p.tx.QueryRow(p.ctx, `SELECT total + $1 FROM totals `+lock, p.amount).Scan(&p.amount); err != nil {
		return err
	}
	return p.exec(set)
}

// bookWithCache caches the account's id at the time that schedule chooses.
func (p payment) bookWithCache(schedule func(func())) error {
	id, ok := p.memory.Load("ann")
	if !ok {
		const upsert = `INSERT INTO accounts (name) VALUES ('ann') ON CONFLICT (name) DO UPDATE SET name = 'ann' RETURNING id`
		if err := p.tx.QueryRow(p.ctx, upsert).Scan(&id); err != nil {
			return err
		}
		schedule(func() { p.memory.Store("ann", id) })
	}
	_, err := p.tx.Exec(p.ctx, `INSERT INTO entries (account, amount) VALUES ($1, $2)`, id, p.amount)
	return err
}
