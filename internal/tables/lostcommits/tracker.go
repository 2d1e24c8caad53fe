package lostcommits

import (
	"context"
	"errors"

	"github.com/semel-go/semel/internal/postgres/durable"
)

// ErrUnchecked is the cause with which a sink returns a message, if its attempt met a database server
// that the source has not checked. That server may lack the commits of earlier messages.
var ErrUnchecked = errors.New("the database server has changed, and has not been checked for lost database commits yet")

// Sink is an optional interface of the handler.Sink to which a Kafka source delivers. The database of such
// a sink keeps the source's offsets.
type Sink interface {
	// Track returns nil if the sink keeps no offsets.
	Track(group Group) Tracker
}

// Tracker lets one run of a Kafka source write its offsets to the sink's database, and so detect lost
// commits: see [Offsets]. Identity, Stored and Bind are safe for concurrent use. The other methods must be
// called one at a time.
type Tracker interface {
	// Identity is [Offsets.Identity].
	Identity(ctx context.Context) (string, error)

	// Stored is [Offsets.Stored].
	Stored(ctx context.Context) (map[Partition]int64, error)

	// Sync is [Offsets.Sync]. The sink also tells operators of any loss, and of a failure of Sync itself.
	// If the database role has lacked the privileges for this check since the start of the run, Sync does not
	// fail. Every verdict is then [Unwatched], and the source continues without the check.
	Sync(ctx context.Context, partitions []Progress) ([]Verdict, error)

	// ReportCheckpoints tells operators why Kafka keeps no checkpoints, the copies of the database's
	// offsets. Nil ends that report.
	ReportCheckpoints(failure error)

	// Bind returns the context for the delivery of a message that may take effect only on server.
	// On any other, the sink returns it with [ErrUnchecked]. The zero server allows all.
	Bind(ctx context.Context, server durable.Server) context.Context

	// Close ends the reports. It may be repeated.
	Close()
}
