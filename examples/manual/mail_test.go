package manual

import (
	"context"
	"database/sql"
	"mime"
	netmail "net/mail"
	"strings"
	"sync"
	"testing"

	"github.com/jackc/pgx/v5/stdlib"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/semel-go/semel"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/handler/sqltx"
	"github.com/semel-go/semel/inbox/inboxtest"
	"github.com/semel-go/semel/internal/testkit"
	"github.com/semel-go/semel/internal/testkit/services"
	"github.com/semel-go/semel/provider"
	"github.com/semel-go/semel/transports/kafka"
)

// mailBundle is a database and a mail server.
type mailBundle struct {
	*inboxtest.DB
	server *smtpServer
}

func setupMail(t *testing.T, fault smtpFault) *mailBundle {
	t.Helper()
	db := inboxtest.DatabaseOn(t, services.Postgres(t), `CREATE TABLE sent_receipts (order_id bigint)`)
	return &mailBundle{DB: db, server: newSMTPServer(t, fault)}
}

func (b *mailBundle) consumer(t *testing.T) semel.Consumer {
	t.Helper()
	return Receipts(b.mailer(t), b.server.mailServer)
}

func (b *mailBundle) mailer(t *testing.T) *provider.Provider {
	t.Helper()
	mailer, err := NewMailer(b.Pool)
	require.NoError(t, err)
	return mailer
}

// order asks for the receipt of an order, in a transaction that the caller ends.
func (b *mailBundle) order(t *testing.T, ask func(context.Context, *sql.Tx, receipt) error, id int64) *sql.Tx {
	t.Helper()
	return b.ask(t, ask, receipt{Order: id, To: "ann@example.com"})
}

func (b *mailBundle) ask(t *testing.T, ask func(context.Context, *sql.Tx, receipt) error, r receipt) *sql.Tx {
	t.Helper()
	db := stdlib.OpenDBFromPool(b.Pool)
	t.Cleanup(func() { _ = db.Close() })
	tx, err := db.BeginTx(t.Context(), nil)
	require.NoError(t, err)
	require.NoError(t, ask(t.Context(), tx, r))
	return tx
}

func TestMail_Check(t *testing.T) {
	t.Parallel()

	receipts := inboxtest.Messages(receipt{Order: 1, To: "ann@example.com"}, receipt{Order: 2, To: "ben@example.com"})
	sent := inboxtest.Effect(`SELECT * FROM sent_receipts`)
	for name, tt := range map[string]struct {
		ask    func(context.Context, *sql.Tx, receipt) error
		effect string
	}{
		"Job":   {mailLater, `SELECT message FROM semel.stored WHERE consumer = 'receipts'`},
		"Event": {mailByEvent, `SELECT aggregateid FROM semel.outbox`},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()

			h := sqltx.JSON(func(ctx context.Context, tx *sql.Tx, r receipt, _ *handler.Message) error { return tt.ask(ctx, tx, r) })
			inboxtest.Check(t, setupMail(t, smtpFault{}).DB, h, receipts, inboxtest.Effect(tt.effect))
		})
	}
	t.Run("Receipts", func(t *testing.T) {
		t.Parallel()

		b := setupMail(t, smtpFault{})
		h := sendReceipt(b.server.mailServer).At(b.mailer(t)).Func()
		inboxtest.Check(t, b.DB, h, receipts, sent, inboxtest.Calls(func() int { return len(b.server.accepted()) }))
	})
}

// The server's first connection has a fault. The customer never gets two mails, and an operator must decide
// only if the response to the mail's end is lost. Order 1 is rolled back, and order 2 asks twice.
func TestMail_ServerFaults(t *testing.T) {
	t.Parallel()

	tests := []struct {
		name   string
		fault  smtpFault
		mails  int
		letter string
	}{
		{name: "None", mails: 1},
		{name: "GreetsWith421", fault: smtpFault{atGreeting, 421}, mails: 1},
		{name: "HangsAtGreeting", fault: smtpFault{atGreeting, hangs}, mails: 1},
		{name: "RefusesLogin", fault: smtpFault{atLogin, 535}, mails: 1},
		{name: "DefersSender", fault: smtpFault{atSender, 451}, mails: 1},
		{name: "RefusesSender", fault: smtpFault{atSender, 550}, mails: 1},
		{name: "DefersAddress", fault: smtpFault{atAddress, 450}, mails: 1},
		{name: "HangsAtAddress", fault: smtpFault{atAddress, hangs}, mails: 1},
		{name: "HangsUpAtAddress", fault: smtpFault{atAddress, hangsUp}, mails: 1},
		{name: "AsksForALogin", fault: smtpFault{atAddress, 530}, mails: 1},
		{name: "RefusesAddress", fault: smtpFault{atAddress, 550}, letter: "permanent"},
		{name: "DefersData", fault: smtpFault{atData, 451}, mails: 1},
		{name: "HangsUpAtData", fault: smtpFault{atData, hangsUp}, mails: 1},
		{name: "DefersContent", fault: smtpFault{atEnd, 451}, mails: 1},
		{name: "RefusesContent", fault: smtpFault{atEnd, 554}, letter: "permanent"},
		{name: "HangsAtEnd", fault: smtpFault{atEnd, hangs}, mails: 1, letter: "call_unknown"},
		{name: "HangsUpAtEnd", fault: smtpFault{atEnd, hangsUp}, mails: 1, letter: "call_unknown"},
		{name: "HangsUpAtReset", fault: smtpFault{atReset, hangsUp}, mails: 1},
		{name: "HangsAtQuit", fault: smtpFault{atQuit, hangs}, mails: 1},
		{name: "HangsUpAtQuit", fault: smtpFault{atQuit, hangsUp}, mails: 1},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()

			b := setupMail(t, tt.fault)
			require.NoError(t, b.order(t, mailLater, 1).Rollback())
			require.NoError(t, b.order(t, mailLater, 2).Commit())
			consumer := b.consumer(t)
			if tt.fault.response == hangs {
				services.Slow(t)
				consumer.Config.HandlerTimeout = testkit.ShortTimeout
			}
			startReplica(t, b.Pool, consumer)

			awaitRows(t, b.Pool, 0, `semel.stored`)
			require.NoError(t, b.order(t, mailLater, 2).Commit())

			require.Zero(t, countRows(t, b.Pool, `semel.stored`))
			require.Equal(t, tt.fault != smtpFault{}, b.server.failed.Load())
			require.Len(t, b.server.accepted(), tt.mails)
			if tt.letter == "" {
				require.Equal(t, 1, countRows(t, b.Pool, `sent_receipts WHERE order_id = 2`))
			} else {
				require.Equal(t, 1, countRows(t, b.Pool, `semel.dead_letters WHERE reason = '`+tt.letter+`'`))
			}
		})
	}
}

// The server refuses connections for a while, which opens the breaker. The mail goes out when it is back.
func TestMail_ServerIsDown(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b := setupMail(t, smtpFault{})
	restart := b.server.stopListening(t)
	require.NoError(t, b.order(t, mailLater, 1).Commit())
	mailer := b.mailer(t)
	startReplica(t, b.Pool, Receipts(mailer, b.server.mailServer))
	testkit.Await(t, "the open breaker", func() bool { return mailer.Breaker().Stats().Opened > 0 })

	restart()

	awaitRows(t, b.Pool, 1, `sent_receipts`)
	require.Len(t, b.server.accepted(), 1)
}

// A customer's address and name contain a line break and a header. Neither adds a header to a mail.
func TestMail_TextAddsNoHeader(t *testing.T) {
	t.Parallel()

	const header = "\r\nBcc: eve@example.com"
	b := setupMail(t, smtpFault{})
	require.NoError(t, b.ask(t, mailLater, receipt{Order: 1, To: "ann@example.com" + header}).Commit())
	require.NoError(t, b.ask(t, mailLater, receipt{Order: 2, To: "ann@example.com", Name: "Ann" + header}).Commit())
	startReplica(t, b.Pool, b.consumer(t))

	awaitRows(t, b.Pool, 0, `semel.stored`)

	require.Equal(t, 1, countRows(t, b.Pool, `semel.dead_letters WHERE reason = 'permanent'`))
	require.Len(t, b.server.accepted(), 1)
	msg, err := netmail.ReadMessage(strings.NewReader(b.server.accepted()[0]))
	require.NoError(t, err)
	require.NotContains(t, msg.Header, "Bcc")
	subject, err := new(mime.WordDecoder).DecodeHeader(msg.Header.Get("Subject"))
	require.NoError(t, err)
	require.Equal(t, "Your receipt, Ann"+header, subject)
}

// The relay publishes the event twice, as after a crash. The consumer sends one mail.
func TestMail_ThroughABroker(t *testing.T) {
	t.Parallel()

	cluster, err := kfake.NewCluster(kfake.NumBrokers(1), kfake.SeedTopics(1, "receipts"))
	require.NoError(t, err)
	t.Cleanup(cluster.Close)
	shop, mailer := setupMail(t, smtpFault{}), setupMail(t, smtpFault{})
	source := kafka.NewSource(kafka.SourceConfig{Group: "mailer", Topics: []string{"receipts"}}, kgo.SeedBrokers(cluster.ListenAddrs()...))
	startReplica(t, mailer.Pool, ReceiptEvents(mailer.mailer(t), mailer.server.mailServer, source))
	relay := func() {
		ctx, stop := context.WithCancel(t.Context())
		var running sync.WaitGroup
		defer running.Wait()
		defer stop()
		running.Go(func() {
			if err := Publish(ctx, shop.Pool, cluster.ListenAddrs()); err != nil {
				t.Error(err)
			}
		})
		awaitRows(t, shop.Pool, 0, `semel.outbox WHERE published_at IS NULL`)
	}

	require.NoError(t, shop.order(t, mailByEvent, 1).Commit())
	relay()
	_, err = shop.Pool.Exec(t.Context(), `UPDATE semel.outbox SET published_at = NULL`)
	require.NoError(t, err)
	relay()
	require.NoError(t, shop.order(t, mailByEvent, 2).Commit()) // it follows the copy in the partition
	relay()

	awaitRows(t, mailer.Pool, 1, `sent_receipts WHERE order_id = 2`)
	awaitRows(t, mailer.Pool, 1, `sent_receipts WHERE order_id = 1`)
	require.Len(t, mailer.server.accepted(), 2)
}
