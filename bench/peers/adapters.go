package main

import (
	"context"
	"database/sql"
	"encoding/json"
	"errors"
	"strconv"

	"github.com/ThreeDotsLabs/watermill/message"
	"github.com/ThreeDotsLabs/watermill/pubsub/gochannel"
	"github.com/jackc/pgx/v5/stdlib"
	"github.com/jmoiron/sqlx"
	"golang.org/x/sync/errgroup"
	"gorm.io/driver/postgres"
	"gorm.io/gorm"
	"gorm.io/gorm/logger"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/handler/gormtx"
	"github.com/semel-go/semel/handler/sqltx"
	"github.com/semel-go/semel/handler/sqlxtx"
	"github.com/semel-go/semel/inbox/semelmill"
	"github.com/semel-go/semel/internal/testkit/goal"
)

const claimID = `INSERT INTO handled (id) VALUES ($1) ON CONFLICT DO NOTHING`

// adapterSides compares each of Semel's modules for a framework with handwritten code on that framework.
func adapterSides() (sides []side) {
	for _, adapter := range []struct {
		name, module       string
		semel, handwritten startFunc
		small, large       float64 // the published figures
	}{
		{"gorm", "gorm.io/gorm", startGormtx, startPlainGORM, 0.71, 0.82},
		{"sqlx", "github.com/jmoiron/sqlx", startSqlxtx, startPlainSqlx, 0.66, 0.83},
		{"router", "github.com/ThreeDotsLabs/watermill", startSemelmill, startPlainRouter, 0.76, 0.83},
	} {
		pair := func(suffix string, size int, published float64) []side {
			ours := side{modules: []string{adapter.module}, timed: "claim the id, decode the payload, update, commit", poll: 1, payload: size}
			theirs := ours
			ours.name, ours.settings, ours.start = "semel."+adapter.name+suffix, "Semel's module for the framework, defaults", adapter.semel
			theirs.name, theirs.settings, theirs.start = "plain."+adapter.name+suffix, "the framework alone; no payload comparison, retries or dead letters", adapter.handwritten
			theirs.match, theirs.goal = ours.name, goal.AtLeast(0.8).Published(published)
			return []side{ours, theirs}
		}
		sides = append(sides, pair("_300", payloadBytes, adapter.small)...)
		sides = append(sides, pair("_100k", 100_000, adapter.large)...)
	}
	return sides
}

// accountOf decodes a payload, as the handlers of all these sides do.
func accountOf(payload []byte) (int, error) {
	var decoded struct {
		Account   int
		Reference string
	}
	err := json.Unmarshal(payload, &decoded)
	return decoded.Account, err
}

// openSQL returns a pool with its own connections. A second pool below it would favour Semel.
func openSQL(db *database) *sql.DB {
	conns := stdlib.OpenDB(*db.pool.Config().ConnConfig)
	conns.SetMaxIdleConns(connections)
	db.stop = func(context.Context) error { return conns.Close() }
	return conns
}

func openGORM(db *database) (*gorm.DB, error) {
	return gorm.Open(postgres.New(postgres.Config{Conn: openSQL(db)}), &gorm.Config{SkipDefaultTransaction: true, Logger: logger.Discard})
}

func bookWithGORM(tx *gorm.DB, payload []byte) error {
	account, err := accountOf(payload)
	if err != nil {
		return err
	}
	return tx.Table("accounts").Where("id = ?", account).Update("balance", gorm.Expr("balance + 1")).Error
}

func startGormtx(ctx context.Context, db *database) (deliverFunc, error) {
	orm, err := openGORM(db)
	if err != nil {
		return nil, err
	}
	plugin, err := gormtx.Install(orm)
	if err != nil {
		return nil, err
	}
	return processEach(ctx, db, sqltx.Func(func(ctx context.Context, tx *sql.Tx, msg *handler.Message) error {
		return bookWithGORM(gormtx.From(plugin.With(ctx, tx), orm), msg.Payload)
	}))
}

func startPlainGORM(ctx context.Context, db *database) (deliverFunc, error) {
	orm, err := openGORM(db)
	if err != nil {
		return nil, err
	}
	_, err = db.pool.Exec(ctx, createHandled)
	return oneByOne(func(ctx context.Context, p payment) error {
		return orm.WithContext(ctx).Transaction(func(tx *gorm.DB) error {
			if claimed := tx.Exec(claimID, p.ID); claimed.Error != nil || claimed.RowsAffected == 0 {
				return claimed.Error
			}
			return bookWithGORM(tx, p.Payload)
		})
	}), err
}

func bookWithSqlx(ctx context.Context, tx sqlx.ExtContext, payload []byte) error {
	account, err := accountOf(payload)
	if err != nil {
		return err
	}
	_, err = sqlx.NamedExecContext(ctx, tx, `UPDATE accounts SET balance = balance + 1 WHERE id = :account`, payment{Account: account})
	return err
}

func startSqlxtx(ctx context.Context, db *database) (deliverFunc, error) {
	conns := sqlx.NewDb(openSQL(db), "pgx")
	return processEach(ctx, db, sqltx.Func(func(ctx context.Context, tx *sql.Tx, msg *handler.Message) error {
		ctx = sqlxtx.With(ctx, conns, tx)
		return bookWithSqlx(ctx, sqlxtx.From(ctx, conns), msg.Payload)
	}))
}

func startPlainSqlx(ctx context.Context, db *database) (deliverFunc, error) {
	conns := sqlx.NewDb(openSQL(db), "pgx")
	_, err := db.pool.Exec(ctx, createHandled)
	return oneByOne(func(ctx context.Context, p payment) error {
		return once(ctx, conns, p.ID, func(tx *sqlx.Tx) error { return bookWithSqlx(ctx, tx, p.Payload) })
	}), err
}

// once runs work in a transaction that claims id, unless id is a duplicate.
func once(ctx context.Context, conns *sqlx.DB, id string, work func(*sqlx.Tx) error) error {
	tx, err := conns.BeginTxx(ctx, nil)
	if err != nil {
		return err
	}
	defer func() { _ = tx.Rollback() }() // no-op after the commit
	claimed, err := tx.ExecContext(ctx, claimID, id)
	if err != nil {
		return err
	}
	if n, _ := claimed.RowsAffected(); n == 0 { // stdlib returns no error here
		return nil
	}
	if err := work(tx); err != nil {
		return err
	}
	return tx.Commit()
}

func bookWithSQL(ctx context.Context, tx sqltx.Querier, payload []byte) error {
	account, err := accountOf(payload)
	if err != nil {
		return err
	}
	_, err = tx.ExecContext(ctx, updateAccount, account)
	return err
}

func startSemelmill(ctx context.Context, db *database) (deliverFunc, error) {
	conns := openSQL(db)
	bridge := semelmill.New(semelmill.Config{Logger: errorLogger()})
	in, err := newInbox(ctx, db, sqltx.Func(func(ctx context.Context, tx *sql.Tx, msg *handler.Message) error {
		return bridge.Handle(sqltx.With(ctx, conns, tx), msg)
	}), 1)
	if err != nil {
		return nil, err
	}
	h := bridge.Middleware(func(m *message.Message) ([]*message.Message, error) {
		return nil, bookWithSQL(m.Context(), sqltx.From(m.Context(), conns), m.Payload)
	})
	return route(ctx, db, h, func(ctx context.Context) error { return bridge.Run(ctx, in) })
}

func startPlainRouter(ctx context.Context, db *database) (deliverFunc, error) {
	conns := sqlx.NewDb(openSQL(db), "pgx")
	if _, err := db.pool.Exec(ctx, createHandled); err != nil {
		return nil, err
	}
	return route(ctx, db, func(m *message.Message) ([]*message.Message, error) {
		return nil, once(m.Context(), conns, m.UUID, func(tx *sqlx.Tx) error { return bookWithSQL(m.Context(), tx, m.Payload) })
	})
}

// route runs tasks and a router, which has h for each partition. A delivery returns after its acknowledgement.
func route(ctx context.Context, db *database, h message.HandlerFunc, tasks ...func(context.Context) error) (deliverFunc, error) {
	topics := gochannel.NewGoChannel(gochannel.Config{BlockPublishUntilSubscriberAck: true}, nil)
	router := message.NewDefaultRouter(nil)
	for partition := range partitions {
		name := strconv.Itoa(partition)
		router.AddHandler(name, name, topics, "", topics, h)
	}
	ctx, cancel := context.WithCancel(ctx)
	running, ctx := errgroup.WithContext(ctx)
	for _, task := range append(tasks, router.Run) {
		running.Go(func() error { return task(ctx) })
	}
	closePool := db.stop
	db.stop = func(ctx context.Context) error {
		cancel()
		return errors.Join(running.Wait(), closePool(ctx))
	}
	select {
	case <-router.Running():
	case <-ctx.Done():
		return nil, context.Cause(ctx)
	}
	return oneByOne(func(_ context.Context, p payment) error {
		return topics.Publish(strconv.Itoa(p.Account%partitions), message.NewMessage(p.ID, message.Payload(p.Payload)))
	}), nil
}
