// Package ent shows a handler that writes with ent.
package ent

import (
	"context"
	"database/sql"
	"errors"

	"entgo.io/ent/dialect"
	entsql "entgo.io/ent/dialect/sql"

	"github.com/semel-go/semel/examples/integrations/orm/ent/store"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/handler/sqltx"
	"github.com/semel-go/semel/outbox"
)

type order struct{ ID string }

// Ship returns a handler that stores a shipment and its event.
func Ship() handler.Func {
	return sqltx.JSON(func(ctx context.Context, tx *sql.Tx, o order, msg *handler.Message) error {
		if err := Client(tx).Shipment.Create().SetOrderID(o.ID).Exec(ctx); err != nil {
			return err
		}
		return outbox.WriteSQL(ctx, tx, outbox.Event{AggregateType: "order", AggregateID: o.ID, Type: "order.shipped", Payload: msg.Payload})
	})
}

// Client returns a new client that writes in tx. Register your runtime hooks here.
func Client(tx *sql.Tx) *store.Client {
	return store.NewClient(store.Driver(&driver{Conn: entsql.Conn{ExecQuerier: tx}}))
}

// driver turns transactions into savepoints. ent begins one for UpdateOne and for edges.
type driver struct {
	entsql.Conn
	ended bool
}

func (d *driver) Tx(ctx context.Context) (dialect.Tx, error) {
	return &driver{Conn: d.Conn}, d.Exec(ctx, `SAVEPOINT ent`, []any{}, nil)
}
func (d *driver) Commit() error   { return d.end(`RELEASE ent`) }
func (d *driver) Rollback() error { return d.end(`ROLLBACK TO ent; RELEASE ent`) }
func (*driver) Dialect() string   { return dialect.Postgres }
func (*driver) Close() error      { return nil }

func (d *driver) end(query string) error {
	if d.ended { // a deferred Rollback after Commit
		return sql.ErrTxDone
	}
	d.ended = true
	return d.Exec(context.Background(), query, []any{}, nil)
}

func (d *driver) Exec(ctx context.Context, query string, args, result any) error {
	return d.withoutVars(ctx, func() error { return d.Conn.Exec(ctx, query, args, result) })
}

func (d *driver) Query(ctx context.Context, query string, args, result any) error {
	return d.withoutVars(ctx, func() error { return d.Conn.Query(ctx, query, args, result) })
}

// withoutVars refuses WithVar, whose variable would stay on the connection for the next message.
func (d *driver) withoutVars(ctx context.Context, statement func() error) error {
	probe := &varProbe{Context: ctx}
	entsql.VarFromContext(probe, "")
	if !probe.found {
		return statement()
	}
	_ = d.ExecQuerier.(*sql.Tx).Rollback() // fails the attempt, even if the caller ignores the error
	return errors.New("ent does not reset WithVar in a transaction: use SET LOCAL")
}

// varProbe sees whether ent finds any variables in a context. ent has no function that lists them.
type varProbe struct {
	context.Context //nolint:containedctx // this type is a context

	found bool
}

func (p *varProbe) Value(key any) any {
	p.found = p.Context.Value(key) != nil
	return nil
}
