package gormtx

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"maps"

	"gorm.io/gorm"

	"github.com/semel-go/semel/handler/sqltx"
	"github.com/semel-go/semel/internal/txscope"
)

// pluginName names the callbacks, and the mark of a session.
const pluginName = "semel:gormtx"

var (
	errWithoutFrom = errors.New("the statement has a handler's context, but not its transaction: " +
		"replace db.WithContext(ctx) with gormtx.From(ctx, db), or pass the pool of db to sqltx.Without if it leads to another database")
	errLeftTransaction = errors.New("the session has left the handler's transaction: remove PrepareStmt from its gorm.Session, and replace Connection with gormtx.Run")
)

// Plugin takes the transactions of handlers to one *gorm.DB. It is safe for concurrent use.
type Plugin struct {
	pool *sql.DB

	// zone is nil if the connection string of db has no time zone.
	zone txscope.ZoneFunc
}

// Install adds callbacks to db and all its sessions. Call it at startup, before another goroutine
// uses db, because GORM does not lock its callbacks. It needs no connection, and a second call adds
// nothing.
//
// The callbacks refuse a statement that has the context of a running handler but does not come from [From]
// or [Run], as with db.WithContext(ctx). Its writes would survive a rollback, and repeat after a retry.
// The refusal fails the attempt, even if the handler ignores the error. The callbacks let a statement pass
// after [sqltx.Without] and in AfterCommit. They cannot recognise one that lacks the handler's context.
func Install(db *gorm.DB) (*Plugin, error) {
	pool, err := poolOf(db)
	if err != nil {
		return nil, fmt.Errorf("install gormtx: %w", err)
	}
	p := &Plugin{pool: pool, zone: zoneOf(db, pool)}
	if isInstalled(db) {
		return p, nil
	}
	check, callbacks := func(db *gorm.DB) { _ = p.check(db) }, db.Callback() // check adds its error to db
	err = errors.Join(
		callbacks.Create().Before("*").Register(pluginName, check),
		callbacks.Query().Before("*").Register(pluginName, check),
		callbacks.Update().Before("*").Register(pluginName, check),
		callbacks.Delete().Before("*").Register(pluginName, check),
		callbacks.Raw().Before("*").Register(pluginName, check),
		callbacks.Raw().After("gorm:raw").Register(pluginName+":nested", followNestedTransactions),
		callbacks.Row().Before("*").Register(pluginName, p.checkRow),
		installSavepoints(db),
	)
	if err != nil {
		return nil, fmt.Errorf("install gormtx: %w", err)
	}
	return p, nil
}

// With is [sqltx.With] for the pool of the installed db, which is the result of its method DB.
// To leave the transaction, pass that pool to [sqltx.Without].
func (p *Plugin) With(ctx context.Context, tx *sql.Tx) context.Context {
	return sqltx.With(ctx, p.pool, tx)
}

func isInstalled(db *gorm.DB) bool { return db.Callback().Raw().Get(pluginName) != nil }

// check runs before each statement. It returns the reason if it has refused the statement.
func (p *Plugin) check(db *gorm.DB) (reason error) {
	ctx := db.Statement.Context
	mark, marked := db.Plugins[pluginName].(sessionMark)
	refused, isRefused := mark.tx.(refusal)
	switch {
	case db.DryRun: // GORM builds a subquery in this way
		return nil
	case isRefused:
		reason = refused.Fail()
	case marked && mark.tx == connOf(db):
		if p.zone != nil {
			db.Statement.Context = txscope.WithZone(ctx, p.zone)
		}
		return nil
	case !needsHandlersTx(ctx, p.pool):
		return nil
	case marked:
		reason = txscope.NewRefusal(ctx, errLeftTransaction).Fail()
	default:
		reason = txscope.NewRefusal(ctx, errWithoutFrom).Fail()
	}
	_ = db.AddError(reason)
	return reason
}

// checkRow is check for Row and Rows. After an error, Row would return nil, whose Scan panics.
func (p *Plugin) checkRow(db *gorm.DB) {
	if reason := p.check(db); reason != nil {
		db.Statement.Dest = failedRow(db.Statement.Context, reason)
	}
}

// sessionMark tells the callbacks that a session comes from [From] or [Run], and which transaction it got.
// Its type cannot show that, because a transaction on the pool is a *sql.Tx too. The mark is an entry of the
// session's Plugins, which outlast a new context and a new statement.
type sessionMark struct {
	tx gorm.ConnPool

	// replacesPool is set if the session would have no transaction outside a handler.
	replacesPool bool

	// open is set during a write that has a savepoint.
	open *savepoint

	// nested is shared with the sessions that derive from this one. markSession creates it.
	nested nestedTransactions
}

func markSession(session *gorm.DB, mark sessionMark) {
	mark.nested = nestedTransactions{}
	plugins := map[string]gorm.Plugin{}
	maps.Copy(plugins, session.Plugins)
	plugins[pluginName] = mark
	session.Plugins = plugins
}

// Name implements [gorm.Plugin].
func (sessionMark) Name() string { return pluginName }

// Initialize implements [gorm.Plugin].
func (sessionMark) Initialize(*gorm.DB) error { return nil }
