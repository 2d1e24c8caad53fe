package attempt

import (
	"context"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgtype"

	"github.com/semel-go/semel/dedup"
	"github.com/semel-go/semel/dlq"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox/internal/result"
	"github.com/semel-go/semel/internal/msgrow"
	"github.com/semel-go/semel/internal/postgres/durable"
	"github.com/semel-go/semel/internal/provider/twopass"
	"github.com/semel-go/semel/internal/tables/stored"
)

// Item is one message in an attempt. Its fields are grouped by their writer. The engine and the runner take
// turns in the goroutine that runs the message, so they need no lock.
type Item struct {
	// The engine sets this group when the message arrives. It does not change after the first attempt has begun.

	Message *handler.Message
	Hooks   Hooks

	// Row is set if the message is in the inbox, and Replay if that row replays a dead letter.
	Row    *stored.Row
	Replay *dlq.Letter

	// Ordered reports that the message keeps its place in its key, also after a failure.
	Ordered bool

	// FollowsBacklog reports that an unordered message must wait if an earlier message of its key is in a backlog.
	// See [Item.checksBacklog].
	FollowsBacklog bool

	// OnlyOn, if set, is the server for which the message was read. Another server may lack
	// the commits of earlier messages, so the message must not run or be stored there.
	OnlyOn durable.Server

	// ReadFirst makes the runner look for a record before it stores the message, because a claim would
	// wait for a handler that is running for a copy.
	ReadFirst bool

	// CallersTx, if set, is the transaction in which the attempt runs. It then commits nothing.
	CallersTx pgx.Tx

	// The engine writes this group on arrival, and again later.

	// Identity is set before the first attempt, and is replaced in shadow mode or if the id is unusable. The
	// runner may replace it too: see [Runner.checkPosition] and [Identity.separate].
	Identity

	// SentAt is the message's time at the broker. If the message is so old that a purge may have deleted its
	// record, the result is TooOld. Zero turns that check off, as shadow mode does.
	SentAt time.Time

	// Context is replaced when the message enters a batch.
	Context context.Context //nolint:containedctx // an argument: each item of a batch has its own

	// The tracer writes this field when the message's span begins.

	// Trace, if set, is added to the message when it is stored.
	Trace handler.Headers

	// The policy decides this group between attempts. Both fields point into the engine's policy.History, which
	// the engine initialises on arrival and replaces with each decision.

	// Plan says what the next attempt does. The runner changes only Plan.Place, in [Runner.checkPlace].
	Plan *result.Plan

	// Failures counts the attempts that have failed.
	Failures *result.Failures

	// The runner writes this group during an attempt.

	// encoded is the payload as it is stored. It is kept for later attempts, because a codec may call a key
	// service.
	encoded msgrow.Payload

	// server answered the attempt's latest claim, or its read of the record. So it is set
	// before the handler runs.
	server durable.Server

	routing twopass.Routing
	txUse   TxUse

	// reachedRoute reports that an attempt in this process has reached a route of a Mux, and failuresAtRoute
	// counts the attempts that had failed before that one. See [Item.isRouted].
	reachedRoute    bool
	failuresAtRoute int

	handlerTime     time.Duration
	handlersStarted int
}

// HandlerTime returns how long the handlers of the latest transaction took. In a batch, the first item has it.
func (it *Item) HandlerTime() time.Duration { return it.handlerTime }

// HandlersStarted returns how many handlers the latest batch began. The first item has it.
func (it *Item) HandlersStarted() int { return it.handlersStarted }

// Routing returns the route that a [handler.Mux] chose in the latest handler that has succeeded.
func (it *Item) Routing() twopass.Routing { return it.routing }

// Identity is the id and content under which a message is claimed.
type Identity struct {
	ID          dedup.ID
	Text        pgtype.Text // Text is the readable id in the record. It may be NULL.
	Fingerprint pgtype.Int8

	// Variant, if set, comes from [handler.Message.Variant] or from a repeated id header (see
	// [Identity.NoteRepeated]). The fingerprints of different variants are not compared.
	Variant pgtype.Text

	// Alias is a second id of the message, or empty. See [aliasRecord].
	Alias string

	// IgnoresLinks makes the message run even if a record under one of its other ids, such as Alias, shows
	// that it may be a copy. Shadow mode sets it.
	IgnoresLinks bool

	// FormerID, if set, is another id under which this very message may have become a dead letter. That
	// happens for a repeated header (see [Identity.NoteRepeated]), and for a CloudEvent that was stored in
	// its envelope.
	FormerID dedup.ID

	// ByPosition, if set, is the identity that this very delivery has by its position. An old record may have it.
	// See [Runner.checkPosition].
	ByPosition *Identity

	// ReusedID is the id under which the message arrived, if another message owns that id. For example,
	// it is set for a mismatch that runs under its [deadletters.MismatchID].
	ReusedID *dedup.ID

	// NewID is set for a replay whose message would get another id today.
	NewID *NewID

	// Surrogate reports that the message has no usable id, so only its dead letter is claimed.
	Surrogate bool

	// LacksID reports that the producer has sent no id, so the message runs under its position.
	LacksID bool

	// Rejection, if set, is the reason why the message must not be handled or stored.
	Rejection error

	// Known reports that the identity is set. ID cannot show that, because the nil UUID is a valid id.
	Known bool
}
