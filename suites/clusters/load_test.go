package clusters_test

import (
	"context"
	"encoding/json"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/semel-go/semel/outbox"
)

const (
	accounts = 20
	writers  = 4
	pace     = 40 * time.Millisecond // of one writer

	// requestTimeout ends a writer's transaction, also while its COMMIT waits for the standby.
	requestTimeout = 2 * time.Second

	// connectTimeout lets a writer pass a frozen host, and reach the next one.
	connectTimeout = 10 * time.Second
)

// changed is the payload of an event.
type changed struct {
	Change  int64 `json:"change"`
	Account int   `json:"account"`
}

// load is the application that changes accounts.
type load struct {
	pool *pgxpool.Pool
	stop func()

	begun, committed, failed atomic.Int64
}

func startLoad(t *testing.T, d *database) *load {
	t.Helper()
	l := &load{pool: connect(t, d.directURL(applicationRole))}
	stopped := make(chan struct{})
	var running sync.WaitGroup
	for range writers {
		running.Go(func() { l.write(stopped) })
	}
	l.stop = sync.OnceFunc(func() {
		close(stopped)
		running.Wait()
		l.pool.Close()
	})
	t.Cleanup(l.stop)
	return l
}

func (l *load) write(stopped <-chan struct{}) {
	ticker := time.NewTicker(pace)
	defer ticker.Stop()
	for {
		select {
		case <-stopped:
			return
		case <-ticker.C:
		}
		if err := l.change(l.begun.Add(1)); err != nil {
			l.failed.Add(1)
			l.pool.Reset() // its connections may lead to a former primary
			continue
		}
		l.committed.Add(1)
	}
}

func (l *load) change(id int64) error {
	connecting, cancelConnect := context.WithTimeout(context.Background(), connectTimeout)
	defer cancelConnect()
	conn, err := l.pool.Acquire(connecting)
	if err != nil {
		return err
	}
	defer conn.Release()

	ctx, cancel := context.WithTimeout(context.Background(), requestTimeout)
	defer cancel()
	account := int(id % accounts)
	payload, err := json.Marshal(changed{Change: id, Account: account})
	if err != nil {
		return err
	}
	return pgx.BeginFunc(ctx, conn, func(tx pgx.Tx) error {
		const change = `
			WITH account AS (UPDATE accounts SET number = number + 1 WHERE id = $2 RETURNING id, number)
			INSERT INTO changes (id, account, number) SELECT $1, id, number FROM account`
		if _, err := tx.Exec(ctx, change, id, account); err != nil {
			return err
		}
		return outbox.Write(ctx, tx, outbox.Event{AggregateType: "account", AggregateID: strconv.Itoa(account), Type: "Changed", Payload: payload})
	})
}
