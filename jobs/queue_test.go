package jobs_test

import (
	"context"
	"fmt"
	"log/slog"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/inbox/inboxtest"
	"github.com/semel-go/semel/internal/testkit"
	"github.com/semel-go/semel/internal/testkit/codectest"
	"github.com/semel-go/semel/jobs"
	"github.com/semel-go/semel/schema"
)

// A declaration with which a job could not run, or could run wrongly, stops the program at its start.
func TestQueue_RefusesDeclarations(t *testing.T) {
	t.Parallel()

	type hidden struct {
		Invoice string
		cents   int
	}
	tests := []struct {
		name    string
		declare func(q *jobs.Queue, charge jobs.Kind[bill])
		want    string
	}{
		{name: "MissingRoute", want: `kind "charge" of queue "bank" has no route`, declare: func(q *jobs.Queue, _ jobs.Kind[bill]) {
			q.Consumer(jobs.Define(q, "refund", billSpec).Handle(book))
		}},
		{name: "DoubledRoute", want: "has two routes", declare: func(q *jobs.Queue, charge jobs.Kind[bill]) {
			q.Consumer(charge.Handle(book), charge.After(time.Hour).Handle(book))
		}},
		{name: "RouteOfAnotherQueue", want: "another Queue", declare: func(q *jobs.Queue, _ jobs.Kind[bill]) {
			q.Consumer(jobs.Define(jobs.NewQueue("bank", inbox.Config{Schema: "other"}), "charge", billSpec).Handle(book))
		}},
		{name: "EmptyRoute", want: "is empty", declare: func(q *jobs.Queue, _ jobs.Kind[bill]) { q.Consumer(jobs.Route{}) }},
		{name: "KindAfterConsumer", want: "call Define before Consumer", declare: func(q *jobs.Queue, charge jobs.Kind[bill]) {
			q.Consumer(charge.Handle(book))
			jobs.Define(q, "refund", billSpec)
		}},
		{name: "DoubledKind", want: "two kinds", declare: func(q *jobs.Queue, _ jobs.Kind[bill]) { jobs.Define(q, "charge", billSpec) }},
		{name: "OverlappingIDs", want: "the same id", declare: func(q *jobs.Queue, _ jobs.Kind[bill]) { jobs.Define(q, "charge:retry", billSpec) }},
		{name: "NoID", want: "no Spec.ID", declare: func(q *jobs.Queue, _ jobs.Kind[bill]) { jobs.Define(q, "refund", jobs.Spec[bill]{}) }},
		{name: "NoQueue", want: "is nil", declare: func(*jobs.Queue, jobs.Kind[bill]) { jobs.Define(nil, "refund", billSpec) }},
		{name: "UnexportedField", want: "field cents is unexported", declare: func(q *jobs.Queue, _ jobs.Kind[bill]) {
			jobs.Define(q, "refund", jobs.Spec[hidden]{ID: func(h hidden) string { return fmt.Sprint(h.cents) }})
		}},
		{name: "NilHandler", want: "is nil", declare: func(_ *jobs.Queue, charge jobs.Kind[bill]) { charge.Handle(nil) }},
		{name: "NilCall", want: "is empty", declare: func(_ *jobs.Queue, charge jobs.Kind[bill]) { charge.Run(nil) }},
		{name: "UndefinedKind", want: "jobs.Define", declare: func(*jobs.Queue, jobs.Kind[bill]) { jobs.Kind[bill]{}.Handle(book) }},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()

			q := jobs.NewQueue("bank", inbox.Config{})
			charge := jobs.Define(q, "charge", billSpec)
			defer func() { require.Contains(t, fmt.Sprint(recover()), tt.want) }()

			tt.declare(q, charge)
		})
	}
}

// A program changes its queue's consumer. The service refuses the changes that Add would not follow.
func TestConsumer_Changed(t *testing.T) {
	t.Parallel()

	pool, codec := setup(t).Pool, codectest.New("k1")
	tests := []struct {
		name   string
		cfg    inbox.Config
		change func(*semel.Consumer)
		want   string
	}{
		{name: "Workers", change: func(c *semel.Consumer) { c.Config.Workers = 3 }},
		{name: "Middleware", change: func(c *semel.Consumer) { c.Handler = handler.Timeout(time.Second)(c.Handler) }},
		{name: "DefaultSchemaByName", change: func(c *semel.Consumer) { c.Config.Schema = schema.Default }},
		{name: "SameCodec", cfg: inbox.Config{Codec: codec}, change: func(c *semel.Consumer) { c.Config.Codec = codec }},
		{name: "Name", change: func(c *semel.Consumer) { c.Name = "bank-acme" }, want: "another Name"},
		{name: "Schema", change: func(c *semel.Consumer) { c.Config.Schema = "acme" }, want: "another Config.Schema"},
		{name: "Codec", change: func(c *semel.Consumer) { c.Config.Codec = codec }, want: "another Config.Codec"},
		{name: "WholeConfig", cfg: inbox.Config{Codec: codec}, change: func(c *semel.Consumer) { c.Config = inbox.Config{} }, want: "another Config.Codec"},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()

			q := jobs.NewQueue("bank", tt.cfg)
			consumer := q.Consumer(jobs.Define(q, "charge", billSpec).Handle(book))
			tt.change(&consumer)

			_, err := semel.New(pool, semel.Config{Consumers: []semel.Consumer{consumer}})

			if tt.want == "" {
				require.NoError(t, err)
			} else {
				require.ErrorContains(t, err, tt.want)
			}
		})
	}
}

// Two tenants get their queues at the start, each with a schema and a codec. Their jobs have the same id, stay
// apart, and are not readable in the database.
func TestQueue_Tenants(t *testing.T) {
	t.Parallel()

	for cents, b := range []*testBundle{setup(t), setup(t)} {
		queue := b.newQueue(inbox.Config{Codec: codectest.New("k1")})
		charge := jobs.Define(queue, "charge", billSpec)

		require.True(t, commit(t, b, charge.Add, bill{"7", cents}))

		require.Empty(t, codectest.TablesWith(t, b.Pool, b.Schema, "cents"))
		b.drain(t, queue.Consumer(charge.Handle(book)))
		require.Equal(t, []string{fmt.Sprint("charge:7=", cents)}, b.booked(t))
	}
}

// A tenant's handler uses a kind whose queue names no schema, and ignores the error. Its attempt fails all the same.
func TestQueue_ForgottenSchema(t *testing.T) {
	t.Parallel()

	b := setup(t)
	forgetful := jobs.Define(jobs.NewQueue("bank", inbox.Config{}), "charge", billSpec)
	for _, method := range []func(context.Context, pgx.Tx, bill) (bool, error){forgetful.Add, forgetful.Cancel} {
		var err error
		orders := semel.Consumer{Name: "orders", Config: inbox.Config{Schema: b.Schema}, Handler: func(ctx context.Context, tx pgx.Tx, _ *handler.Message) error {
			_, err = method(ctx, tx, bill{"7", 100})
			return nil
		}}

		outcome := inboxtest.Deliver(t, &inboxtest.DB{Pool: b.Pool}, orders, 1)

		require.ErrorContains(t, err, fmt.Sprintf("jobs.NewQueue(..., inbox.Config{Schema: %q})", b.Schema))
		require.Equal(t, handler.Stored, outcome)
	}
}

// A schedule's run adds a job for its period, in one service with the queue.
func TestQueue_BesideASchedule(t *testing.T) {
	t.Parallel()

	b := setup(t)
	cron := semel.Consumer{
		Name:     "monthly",
		Config:   inbox.Config{Schema: b.Schema},
		Schedule: func(after time.Time) time.Time { return after.Truncate(time.Second).Add(time.Second) },
		Handler: handler.JSON(func(ctx context.Context, tx pgx.Tx, _ semel.Period, _ *handler.Message) error {
			_, err := b.charge.Add(ctx, tx, bill{"january", 100})
			return err
		}),
	}
	service, err := semel.New(b.Pool, semel.Config{
		Consumers: []semel.Consumer{cron, b.queue.Consumer(b.charge.Handle(book))},
		Logger:    slog.New(slog.DiscardHandler),
	})
	require.NoError(t, err)
	ctx, stop := context.WithCancel(t.Context())
	defer stop()
	ended := make(chan error, 1)
	go func() { ended <- service.Run(ctx) }()

	testkit.Await(t, "the job's effect", func() bool { return len(b.booked(t)) > 0 })
	stop()

	require.NoError(t, <-ended)
	require.Equal(t, []string{"charge:january=100"}, b.booked(t))
}
