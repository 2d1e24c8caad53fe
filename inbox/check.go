package inbox

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/internal/msgrow"
	"github.com/semel-go/semel/internal/pooler"
	"github.com/semel-go/semel/internal/sqlstate"
	"github.com/semel-go/semel/schema"
)

var (
	// ErrSynchronousCommit is returned at start when a committed transaction
	// could be lost with the server's machine: a message acknowledged after it
	// would be gone.
	ErrSynchronousCommit = errors.New("synchronous_commit is off")

	// ErrEncoding is returned at start when the database is not UTF8.
	ErrEncoding = errors.New("database encoding is not UTF8")

	// ErrReadOnlyDatabase is returned at start when the database takes no writes.
	ErrReadOnlyDatabase = errors.New("database is read-only")
)

// startup is the state of the start checks.
type startup struct {
	passed  atomic.Bool
	running chan struct{} // one place
	pooled  atomic.Bool   // prepared statements go through a pooler
}

// start runs the start checks once, and again after they failed. Callers that
// come meanwhile wait for the one that does them.
func (in *Inbox) start(ctx context.Context) error {
	if in.startup.passed.Load() {
		return nil
	}
	select {
	case in.startup.running <- struct{}{}:
		defer func() { <-in.startup.running }()
	case <-ctx.Done():
		return fmt.Errorf("start consumer %q: %w", in.consumer, context.Cause(ctx))
	}
	if in.startup.passed.Load() {
		return nil
	}
	if err := in.check(ctx); err != nil {
		// A connection that broke under the checks says nothing about what they
		// check: the caller is to try again.
		if ctx.Err() == nil && !errors.Is(err, ErrOutage) && (sqlstate.IsUnanswered(err) || sqlstate.IsOutage(err)) {
			err = fmt.Errorf("%w: %w", ErrOutage, err)
		}
		return fmt.Errorf("start consumer %q: %w", in.consumer, err)
	}
	in.startup.passed.Store(true)
	return nil
}

func (in *Inbox) check(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, 3*in.cfg.StatementTimeout)
	defer cancel()
	var commit, encoding, readOnly string
	err := in.pool.QueryRow(ctx, in.store.t.sql("settings"), pgx.QueryExecModeExec).Scan(&commit, &encoding, &readOnly)
	switch {
	case err != nil:
		return fmt.Errorf("%w: read the session's settings: %w: see whether the database runs and whether the pool's connection string names it", ErrOutage, err)
	case commit == "off":
		return fmt.Errorf("%w: a crash of the server would lose messages that were acknowledged; set it to on for this role or pool", ErrSynchronousCommit)
	case encoding != "UTF8":
		return fmt.Errorf("%w: it is %s; create the database with ENCODING 'UTF8'", ErrEncoding, encoding)
	case readOnly == "on":
		return fmt.Errorf("%w: connect to the primary, and without default_transaction_read_only", ErrReadOnlyDatabase)
	}
	if err := in.checkPooler(ctx); err != nil {
		return fmt.Errorf("look for a pooler before the database: %w", err)
	}
	if err := schema.Check(ctx, in.pool, in.cfg.Schema); err != nil {
		return err
	}
	if err := schema.CheckAccess(ctx, in.pool, in.cfg.Schema, schema.Application); err != nil {
		return err
	}
	if err := in.cfg.forRoute().Check(ctx, in.pool); err != nil {
		return in.explainPooler(err)
	}
	if err := in.checkCodec(ctx); err != nil {
		return err
	}
	if err := in.checkIsolation(ctx); err != nil {
		return err
	}
	if err := in.runner.ReadSettings(ctx); err != nil {
		return err
	}
	if err := in.store.t.claims.Register(ctx, in.pool, in.consumer); err != nil {
		return in.explainPooler(err)
	}
	return in.explainPooler(in.store.t.claims.NoteSettings(ctx, in.pool, in.consumer, in.cfg.settings(in.pool.Config().MaxConns)))
}

// checkPooler returns [ErrPooler] if the pool relies on prepared statements and loses them.
func (in *Inbox) checkPooler(ctx context.Context) error {
	cfg := in.pool.Config()
	if cfg.ConnConfig.DefaultQueryExecMode != pgx.QueryExecModeCacheStatement {
		return nil
	}
	first, err := in.pool.Acquire(ctx)
	if err != nil {
		return err
	}
	defer first.Release()
	between, err := pooler.IsBetween(ctx, first.Conn())
	if in.startup.pooled.Store(between); !between || cfg.MaxConns < 2 { // one connection may always get the same session
		return err
	}
	patience, cancel := context.WithTimeout(ctx, time.Second)
	defer cancel()
	second, err := in.pool.Acquire(patience)
	if err != nil {
		return nil // the pool is busy; explainPooler names a later failure
	}
	defer second.Release()
	if err = pooler.Try(ctx, first.Conn(), second.Conn()); err != nil {
		_ = first.Conn().Close(ctx)
		_ = second.Conn().Close(ctx)
	}
	return in.explainPooler(err)
}

func (in *Inbox) explainPooler(err error) error { return pooler.Explain(err, in.startup.pooled.Load()) }

// checkCodec finds out at start whether the codec gives back what it was given:
// the first to find out otherwise would be a message that is needed.
func (in *Inbox) checkCodec(ctx context.Context) error {
	if in.cfg.Codec == nil {
		return nil
	}
	sample := []byte("what semel tries a codec with")
	ctx, cancel := context.WithTimeout(ctx, in.cfg.StatementTimeout)
	defer cancel()
	encoded, err := msgrow.Encode(ctx, in.cfg.Codec, sample)
	if err != nil {
		return err
	}
	back, err := encoded.Decode(ctx, in.cfg.Codec)
	if err == nil && !bytes.Equal(back, sample) {
		err = fmt.Errorf("%w: of what it encodes under key id %q it decodes something else", handler.ErrCodec, encoded.KeyID)
	}
	return err
}
