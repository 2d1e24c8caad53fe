package dedup

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgtype"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/internal/brokers/producers"
	"github.com/semel-go/semel/internal/msgrow"
	"github.com/semel-go/semel/internal/postgres/sqlstate"
	"github.com/semel-go/semel/internal/provider/twopass"
)

var (
	// ErrGap is returned by a version guard with [GuardConfig.Hold] when earlier
	// versions of the entity have not been handled.
	ErrGap = errors.New("versions are missing before this one")

	// ErrUnversioned is returned by a version guard when a message lacks an entity or a version,
	// unless [GuardConfig.Optional] is set.
	ErrUnversioned = errors.New("message has no entity or no version")
)

// OneKind is the [GuardConfig.Kind] that says that all guarded keys of a consumer name one kind of entity.
// It is stored as the empty kind, so it continues the versions of a guard that has run without a Kind.
const OneKind = "\x00one" // no name can equal it, because PostgreSQL stores no NUL in a text

// GuardConfig holds the settings of a version guard. Only Kind is required.
type GuardConfig struct {
	// Kind is the entity type, such as "order". It prevents a version of order 7 from superseding a
	// version of customer 7. Guards with the same Kind share their stored versions.
	//
	// If a guard has already run without a Kind, use [OneKind]. If you change a guard's Kind, the
	// guard no longer finds its stored versions, so it might let one outdated message through for
	// each entity.
	Kind string

	// Entity returns the key of the entity that a message describes. If the result is empty, the
	// message counts as unversioned. The function must not block. Defaults to the message's key.
	//
	// If the entity differs from the message's key, a guarded [handler.Batch] receives that message
	// in a separate call, and a guarded [handler.Queued] needs a database round trip for it.
	//
	// Entity and Version receive the message as it arrived, before inbox.Config.Key is applied. So
	// if that function changes the key, the default entity is still the original key. A timer has
	// no default entity.
	Entity func(*handler.Message) []byte

	// Version returns the entity version carried by a message, if there is one. The function must
	// not block. Defaults to the message's version.
	//
	// The best version is a counter that the producer increases by one for each change. If you use
	// a time instead (see [ByTime]), simultaneous changes can be handled in either order. A value
	// that can only be compared as text, such as a CloudEvents sequence, is not suitable.
	//
	// If Message.Version is 0, it is treated as a real version only if it comes from the
	// message-version header or from a webhook's body. Otherwise the message is unversioned. So if
	// you set Message.Version or an outbox Event.Version in Go, start counting at 1.
	Version func(*handler.Message) (version int64, ok bool)

	// Optional lets a message bypass the guard if its entity or version is missing. Set it only if
	// the guard also receives messages that cannot be outdated. By default, a message with a
	// missing entity or version fails with [ErrUnversioned]. That failure is retried like any
	// other, so the message succeeds once you have deployed a fix.
	//
	// Timers, Stripe's thin events (see [ByTime]) and tombstones never need a version. A tombstone
	// is a message whose payload is nil.
	Optional bool

	// CountGaps makes the guard count missing versions, meaning versions that were skipped over and
	// still have not arrived. See [Store.Gaps]. It requires versions that increase by one.
	CountGaps bool

	// Hold is the retry delay for a message that arrives before the previous version of its entity
	// has been handled. Defaults to no delay, so the message is handled despite the gap. If Hold is
	// positive, the message fails with [ErrGap], and is retried as it would be after
	// [handler.RetryAfter]. Each such failure counts as an attempt. After the last attempt, the
	// message becomes a dead letter, and a replay handles it despite the gap.
	//
	// Hold requires versions that increase by one. It also requires inbox.BestEffort ordering
	// without Serial, because the missing version would otherwise have to wait behind the message
	// that is waiting for it.
	Hold time.Duration

	// First is the version number that every entity starts at. Set it only if the consumer sees
	// every entity from its creation. If an entity's first message has a later version, that counts
	// as a gap. By default, an entity can start at any version.
	First int64
}

// ByTime uses the time at which a message occurred as its version, in microseconds.
// A message without a time has no version. If OccurredAt is zero, ByTime reads the occurred-at
// header, or else a CloudEvent's time, as a Unix time or a variant of RFC 3339. A time
// without a zone is UTC.
//
// Messages with equal times all run, in the order of arrival. Stripe's times are whole
// seconds, so invoice.finalized can run after invoice.paid and reopen a paid invoice.
// The handler must decide such ties. If the states have a fixed order, rank them by
// event type or status, and never lower the rank (see examples/payments/invoice.go):
//
//	INSERT INTO invoices (id, status, rank) VALUES ($1, $2, $3)
//	ON CONFLICT (id) DO UPDATE SET status = $2, rank = $3 WHERE invoices.rank < $3
//
// Otherwise ignore the state in the message and fetch the object from the provider.
// Fetch it in the guarded handler: the guard locks the entity, so an earlier fetch
// cannot overwrite a later one.
//
// A thin event of Stripe carries no state, so a newer event cannot replace it. It has no
// version: it always runs, and the guard does not lock its entity.
func ByTime(msg *handler.Message) (version int64, ok bool) {
	if isThinEvent(msg) {
		return 0, false
	}
	at := msg.OccurredAt
	// A header counts only if no earlier source has given a time. Keep this order, because the
	// stored versions were computed with it.
	for _, name := range [...]string{handler.HeaderOccurredAt, "ce_time", "cloudEvents_time", "cloudEvents:time"} {
		if at.IsZero() {
			text, _ := msg.Headers.First(name)
			at = producers.ParseTime(string(text))
		}
	}
	return at.UnixMicro(), !at.IsZero()
}

// isThinEvent judges by the payload, because older releases and brokers deliver such events too.
func isThinEvent(msg *handler.Message) bool {
	const thin = "v2.core.event"
	if !bytes.Contains(msg.Payload, []byte(thin)) { // other payloads need no decoding
		return false
	}
	var event struct {
		Object string `json:"object"`
	}
	withoutBOM := bytes.TrimPrefix(msg.Payload, []byte("\ufeff"))
	return json.Unmarshal(withoutBOM, &event) == nil && event.Object == thin
}

// ownEntity is the default of [GuardConfig.Entity]. A timer carries no state that a newer message could replace.
func ownEntity(msg *handler.Message) []byte {
	if msg.Origin.Transport == producers.Timer {
		return nil
	}
	return msg.Key
}

// ownVersion is the default of [GuardConfig.Version]. Only the header can tell version 0
// from no version. It may hold text, JSON text or a binary integer.
func ownVersion(msg *handler.Message) (version int64, ok bool) {
	if msg.Version != 0 {
		return msg.Version, true
	}
	stated, _ := msg.Headers.First(handler.HeaderVersion)
	stated = bytes.Trim(stated, `"`)
	return 0, len(stated) > 0 && len(bytes.Trim(stated, "0\x00")) == 0
}

// VersionGuard returns a middleware that skips outdated messages. You can use it instead of an
// ordering guarantee if each message contains the whole state of its entity. It is
// [Store.VersionGuard] for the default schema.
func VersionGuard(cfg GuardConfig) handler.Middleware { return Store{}.VersionGuard(cfg) }

// VersionGuard returns a middleware that keeps an older state from replacing a
// newer one. In the handler's transaction, it records the highest version of
// each entity that the consumer has handled. A strictly older message ends as
// [handler.Superseded] without running the handler. A message with the same
// version runs, and one without a version fails: see [GuardConfig.Optional].
//
// Use it ONLY FOR EVENTS THAT CARRY THE WHOLE STATE of their entity. Do not
// guard events that carry a change ("10 more", "line added"): a late event
// would be dropped and its change lost.
//
// The transaction locks the entity's row, so messages of one entity run
// serially across all processes. If the handler fails, the version is rolled
// back. To run the handler without an inbox, pass a context from
// [handler.WithCause].
//
// It panics if Kind is empty, or if Hold or First is negative.
func (s Store) VersionGuard(cfg GuardConfig) handler.Middleware {
	if cfg.Kind == "" {
		panic("dedup: a version guard needs a Kind: if this guard has already run, set Kind: dedup.OneKind, " +
			`because any other forgets its versions; for a new guard, name its entities, as in Kind: "order"`)
	}
	cfg.Kind = storedKind(cfg.Kind)
	if cfg.Hold < 0 || cfg.First < 0 {
		panic("dedup: Hold and First of a version guard must not be negative")
	}
	if cfg.Entity == nil {
		cfg.Entity = ownEntity
	}
	if cfg.Version == nil {
		cfg.Version = ownVersion
	}
	g := guard{GuardConfig: cfg, queries: s.queries()}
	return func(next handler.Func) handler.Func {
		return func(ctx context.Context, tx pgx.Tx, msg *handler.Message) error {
			if err := s.checkSchema(ctx); err != nil {
				return fmt.Errorf("check message version: %w", err)
			}
			runs, err := g.admit(ctx, tx, msg)
			if err != nil || !runs {
				return err
			}
			return next(ctx, tx, msg)
		}
	}
}

// keyedTx is the transaction that an inbox passes to a handler.
//
// [handler.Batch] normally postpones the work of each message, to do it for the whole batch at once. If a
// middleware has run a statement, it handles the message alone instead. The guard avoids that by running its
// statements on the result of ForKey. That works only if key is the message's own key, which no other
// message of the batch has.
type keyedTx interface {
	ForKey(key []byte) pgx.Tx
}

type guard struct {
	GuardConfig
	queries *queries
}

// admit reports whether msg may run. It marks a stale message as superseded.
func (g guard) admit(ctx context.Context, tx pgx.Tx, msg *handler.Message) (runs bool, err error) {
	// Ignore a key from the inbox's Config.Key, which may cover several entities. If it orders invoices by their
	// customer, for example, one invoice would supersede another.
	msg = msgrow.AsReceived(msg)
	entity := g.Entity(msg)
	version, versioned := g.Version(msg)
	if len(entity) == 0 || !versioned {
		err := g.checkUnversioned(msg, entity)
		return err == nil, err
	}
	cause := handler.CauseFrom(ctx)
	if cause == nil || cause.Message == nil && cause.MessageID == (ID{}) {
		return false, errors.New("check message version: context has no consumer; outside an inbox, use handler.WithCause")
	}
	twopass.NoteEntity(ctx, entity)
	if keyed, ok := tx.(keyedTx); ok {
		tx = keyed.ForKey(entity)
	}
	v := g.versionOf(cause, entity, version)
	counts := g.CountGaps || g.Hold > 0
	older, previous, err := v.record(ctx, tx, counts)
	switch {
	case err != nil:
		return false, err
	case older:
		if counts {
			err = v.fill(ctx, tx)
		}
		cause.End(handler.Superseded)
		return false, err
	case g.Hold > 0 && !cause.Replay && leavesGap(previous, version):
		return false, handler.RetryAfter(g.Hold, fmt.Errorf("%w: version %d of its entity came after %d "+
			"(they can overtake it only with the ordering inbox.BestEffort)", ErrGap, version, previous))
	}
	return true, nil
}

// checkUnversioned returns an error unless a message that lacks its entity or its version may run unguarded.
func (g guard) checkUnversioned(msg *handler.Message, entity []byte) error {
	const orOptional = "or set Optional if such messages may run in any order"
	isTombstone := msg.Payload == nil
	switch {
	case g.Optional, msg.Origin.Transport == producers.Timer, isTombstone, isThinEvent(msg):
		return nil
	case len(entity) == 0:
		return fmt.Errorf("%w: let GuardConfig.Entity find its entity, %s", ErrUnversioned, orOptional)
	}
	return fmt.Errorf("%w: let GuardConfig.Version find its version, as dedup.ByTime does with its time, %s", ErrUnversioned, orOptional)
}

// leavesGap reports whether a version is missing between previous and version.
// The first comparison keeps the subtraction from overflowing.
func leavesGap(previous, version int64) bool {
	return version > previous && version-1 > previous
}

// entityVersion is the version that one message carries.
type entityVersion struct {
	queries  *queries
	consumer int32
	kind     string
	entity   []byte
	id       ID // id is the hash of kind and entity.
	message  ID
	version  int64

	// If the entity is new, below is its assumed previous version, and gaps its first count of gaps.
	below, gaps int64
}

// versionOf prepares the statements' arguments. The call of max keeps version-1 from overflowing.
func (g guard) versionOf(cause *handler.Cause, entity []byte, version int64) entityVersion {
	v := entityVersion{
		queries: g.queries, consumer: ConsumerID(cause.Consumer), kind: g.Kind, entity: entity, id: entityID(g.Kind, entity),
		message: cause.MessageID, version: version, below: max(version, math.MinInt64+1) - 1,
	}
	if g.First > 0 && version > g.First {
		v.below, v.gaps = g.First-1, version-g.First
	}
	if v.message == (ID{}) {
		v.message = MessageID(cause.Message.ID)
	}
	return v
}

func storedKind(kind string) string {
	if kind == OneKind {
		return ""
	}
	return kind
}

// entityID returns the id under which an entity's version is stored.
func entityID(kind string, entity []byte) ID { return HashID([]byte(kind), entity) }

// record stores v as the highest version, unless v is older. It returns the
// previous highest version. If counts is set, the versions that v skips are added to the entity's gaps.
func (v entityVersion) record(ctx context.Context, tx pgx.Tx, counts bool) (older bool, previous int64, err error) {
	var before pgtype.Int8
	err = tx.QueryRow(ctx, v.queries.sql("guard"), v.consumer, v.id, v.kind, v.entity, v.message, v.version, v.below, v.gaps, counts).Scan(&before)
	switch {
	case errors.Is(err, pgx.ErrNoRows): // the entity has a newer version
		return true, v.below, nil
	case err != nil:
		return false, 0, v.failed(err)
	case !before.Valid:
		return false, v.below, nil
	}
	return false, before.Int64, nil
}

// fill removes a late version from the gap count.
func (v entityVersion) fill(ctx context.Context, tx pgx.Tx) error {
	if _, err := tx.Exec(ctx, v.queries.sql("guard_fill"), v.consumer, v.id, v.version); err != nil {
		return v.failed(err)
	}
	return nil
}

func (v entityVersion) failed(err error) error {
	err = fmt.Errorf("record version %d of the message's entity: %w", v.version, err)
	if sqlstate.Is(err, sqlstate.LockTimeout) { // another handler holds the entity's row
		return handler.InFlight(err)
	}
	return sqlstate.MarkOutage(err)
}
