// Command released checks that the data which a release has stored opens whole.
//
//	released seed     writes one of everything into an empty, migrated database
//	released list     prints all stored data as the public API returns it
//	released verify   finishes the work that seed left, and checks each effect
//
// The release itself made seed.sql with "seed", and contents.txt with "list".
// Neither "list" nor "verify" depends on the age of the data.
//
// The name of each file begins with the release that added it. The program of a release
// consists of its own files and those of all earlier releases.
package main

import (
	"context"
	"errors"
	"log"
	"os"
	"slices"
	"sync"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/semel-go/semel/dedup"
	"github.com/semel-go/semel/dedup/calls"
	"github.com/semel-go/semel/dlq"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/internal/operator/dlqjobs"
	"github.com/semel-go/semel/internal/operator/outboxstore"
	"github.com/semel-go/semel/internal/tables/dlqstore"
	"github.com/semel-go/semel/internal/tables/inboxstore"
	"github.com/semel-go/semel/outbox"
)

// The payloads. The handler fails for bad and busy until it is healed.
const (
	good   = `{"n":1}`
	bad    = `{"bad":true}`
	busy   = `{"busy":true}`
	edited = `{"edited":true}`
)

var (
	letters = dlqstore.New("").WithCodec(reversed{})
	repairs = dlqjobs.New("").WithCodec(reversed{})
	events  = outboxstore.New("").WithCodec(reversed{})
	stored  = inboxstore.New("").WithCodec(reversed{})
)

var commands = map[string]step{"seed": seed, "list": list, "verify": verify}

// timeout ends a command that waits in vain. A command needs only seconds.
var timeout = 2 * time.Minute

func main() {
	log.SetFlags(0)
	if len(os.Args) != 2 || commands[os.Args[1]] == nil {
		log.Fatal("usage: released seed|list|verify")
	}
	ctx, cancel := context.WithTimeout(context.Background(), timeout)
	defer cancel()
	pool := get(pgxpool.New(ctx, os.Getenv("DATABASE_URL")))
	defer pool.Close()
	commands[os.Args[1]](ctx, pool)
}

func must(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

func get[T any](value T, err error) T {
	must(err)
	return value
}

func check(ok bool, format string, args ...any) {
	if !ok {
		log.Fatalf("BROKEN "+format, args...)
	}
}

// await polls a query until it returns true.
func await(ctx context.Context, pool *pgxpool.Pool, query string) {
	poll(ctx, query, func() (done bool) {
		err := pool.QueryRow(ctx, query).Scan(&done)
		check(err == nil, "wait for %s: %v", query, err)
		return done
	})
}

func poll(ctx context.Context, what string, done func() bool) {
	for !done() {
		check(ctx.Err() == nil, "wait for %s: %v", what, ctx.Err())
		time.Sleep(20 * time.Millisecond)
	}
}

// awaitEmpty waits until a consumer has no stored message.
func awaitEmpty(ctx context.Context, pool *pgxpool.Pool, consumer string) {
	await(ctx, pool, `SELECT count(*) = 0 FROM semel.inbox_messages WHERE consumer_id = semel.consumer_id('`+consumer+`')`)
}

// start runs workers or relays until the caller stops them.
func start(ctx context.Context, runs ...func(context.Context) error) (stop func()) {
	ctx, cancel := context.WithCancel(ctx)
	var running sync.WaitGroup
	for _, run := range runs {
		running.Go(func() { must(run(ctx)) })
	}
	return func() {
		cancel()
		running.Wait()
	}
}

func message(id, key, body string) *handler.Message {
	return &handler.Message{
		ID: id, Key: []byte(key), Type: "posting", Payload: []byte(body),
		Headers: handler.Headers{{Name: "tenant", Value: []byte("north")}},
	}
}

// detailed returns a message that uses every stored field.
func detailed(id, key, body string) *handler.Message {
	at := time.Date(2026, 1, 2, 3, 4, 5, 6000, time.UTC)
	msg := message(id, key, body)
	msg.Version, msg.OccurredAt, msg.ContentType = 7, at, "application/json"
	msg.CorrelationID, msg.CausationID, msg.Source = "talk_1", "cause_1", "shop"
	msg.Headers = append(msg.Headers, handler.Header{Name: "tenant", Value: []byte{0, 0xff}}, handler.Header{Name: "flag"})
	msg.Origin = handler.Origin{Transport: "kafka", Topic: "postings", Partition: 3, Offset: 42, Position: "postings/3/42", Time: at}
	return msg
}

// imported returns a message that dies. Its type decides which job or edit repairs it.
func imported(kind, suffix string) *handler.Message {
	msg := message(kind+"_"+suffix, kind+"_"+suffix, bad)
	msg.Type = kind
	return msg
}

func inVariant(variant, body string) *handler.Message {
	msg := message("variant_0", "variant", body)
	msg.Variant = variant
	return msg
}

func inVersion(id string, version int64) *handler.Message {
	msg := message(id, "versioned", good)
	msg.Version = version
	return msg
}

func expect(ctx context.Context, in *inbox.Inbox, msg *handler.Message, want handler.Outcome) {
	outcome, err := in.Process(ctx, msg)
	check(err == nil && outcome == want, "message %s is %v, want %v; error: %v", msg.ID, outcome, want, err)
}

// letterOf returns the id of the dead letter of a message.
func letterOf(ctx context.Context, pool *pgxpool.Pool, messageID string) int64 {
	all := get(letters.List(ctx, pool, dlq.Filter{}))
	i := slices.IndexFunc(all, func(l dlq.Letter) bool { return l.Message.ID == messageID })
	check(i >= 0, "message %s has no dead letter", messageID)
	return all[i].ID
}

const insertPosting = `INSERT INTO postings (id, key, payload) VALUES ($1, $2, $3)`

func posted(msg *handler.Message) outbox.Event {
	return outbox.Event{AggregateType: "account", AggregateID: string(msg.Key), Type: "Posted", Payload: msg.Payload}
}

// post books a message and writes its event.
func post(healed bool) handler.Func {
	return func(ctx context.Context, tx pgx.Tx, msg *handler.Message) error {
		switch {
		case !healed && string(msg.Payload) == bad:
			return handler.Permanent(errors.New("the ledger refuses it"))
		case !healed && string(msg.Payload) == busy:
			return handler.RetryAfter(time.Hour, errors.New("the ledger is busy"))
		}
		_, err := tx.Exec(ctx, insertPosting, msg.ID, string(msg.Key), string(msg.Payload))
		if err != nil {
			return err
		}
		return outbox.Write(ctx, tx, posted(msg))
	}
}

// The consumers and the relay keep their records forever, because the dump gets older each day.

// newLedger returns the consumer with strict order, versions and variants.
func newLedger(pool *pgxpool.Pool, healed bool) *inbox.Inbox {
	h := handler.Chain(post(healed), dedup.VersionGuard(dedup.GuardConfig{Kind: dedup.OneKind, Optional: true}))
	return get(inbox.New(pool, "ledger", h, inbox.Config{
		Retention: inbox.KeepForever, Ordering: inbox.Strict, DeadLetterOwner: "ann", QuickAttempts: 1,
	}))
}

// importsConfig configures the consumer whose encoded dead letters are repaired.
func importsConfig() inbox.Config {
	return inbox.Config{Retention: inbox.KeepForever, Codec: reversed{}, Activity: inbox.ActivityAll}
}

// newCharges returns the consumer that calls a provider without idempotency keys.
func newCharges(pool *pgxpool.Pool, healed bool, provider func(messageID string) ([]byte, error)) *inbox.Inbox {
	ledger := get(calls.New(pool, calls.Config{Grace: time.Millisecond}))
	prepare := func(ctx context.Context, msg *handler.Message) error {
		call := func(context.Context, string) ([]byte, error) { return provider(msg.ID) }
		options := calls.Options{KeyTTL: calls.NoKeys}
		if unanswered(msg.ID) {
			options.Timeout = 500 * time.Millisecond // an operator must wait this long before resolving the call
		}
		result, err := ledger.Do(ctx, msg, "charge", call, options)
		check(err != nil || string(result) == "ch_"+msg.ID, "the charge of %s has the result %q", msg.ID, result)
		return err
	}
	return get(inbox.New(pool, "charges", post(healed), inbox.Config{Retention: inbox.KeepForever, Prepare: prepare}))
}

func unanswered(messageID string) bool {
	return messageID == "order_unknown" || messageID == "order_resolved"
}

func newRelay(pool *pgxpool.Pool, publish publisher) *outbox.Relay {
	return get(outbox.NewRelay(pool, added.describe(publish), outbox.RelayConfig{
		Retention: outbox.KeepForever, Name: "relay", Codec: reversed{}, Poll: 50 * time.Millisecond,
	}))
}

type publisher func(*handler.Message) error

func (p publisher) Publish(_ context.Context, msgs []*handler.Message) []error {
	errs := make([]error, len(msgs))
	for i, msg := range msgs {
		errs[i] = p(msg)
	}
	return errs
}

// reversed is a codec that stores a payload backwards.
type reversed struct{}

func (reversed) Encode(_ context.Context, payload []byte) ([]byte, string, error) {
	encoded := slices.Clone(payload)
	slices.Reverse(encoded)
	return encoded, "key_1", nil
}

func (r reversed) Decode(ctx context.Context, encoded []byte, keyID string) ([]byte, error) {
	check(keyID == "key_1", "a payload is stored under the key %q", keyID)
	payload, _, err := r.Encode(ctx, encoded)
	return payload, err
}
