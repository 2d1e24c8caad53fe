// Package figures is the stable interface between the library and the modules telemetry/prometheus and
// telemetry/otel. It holds only aliases for package internal/operator/metrics, which defines and reads the metrics.
//
// A program may update the library and keep an older telemetry module, which must still compile. So no name
// here may be removed. A new metric needs no name here: the modules find it in [Catalogue].
package figures

import (
	"log/slog"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/semel-go/semel/internal/operator/metrics"
)

type (
	// Backlog is [metrics.Backlog].
	Backlog = metrics.Backlog

	// Definition is [metrics.Definition].
	Definition = metrics.Definition

	// Kind is [metrics.Kind].
	Kind = metrics.Kind

	// Labels is [metrics.Labels].
	Labels = metrics.Labels

	// Metric is [metrics.Metric].
	Metric = metrics.Metric

	// Process is [metrics.Process].
	Process = metrics.Process

	// Series is [metrics.Series].
	Series = metrics.Series

	// Snapshot is [metrics.Snapshot].
	Snapshot = metrics.Snapshot
)

// These are the values of [Kind].
const (
	Counter = metrics.Counter
	Gauge   = metrics.Gauge
	Maximum = metrics.Maximum
	Age     = metrics.Age
)

// [Labels] keeps at most MaxLabels values of one label, and replaces further values with Others.
const (
	MaxLabels = metrics.MaxLabels
	Others    = metrics.Others
)

// These are values of [Metric]. Each is an index into [Catalogue].
const (
	Messages          = metrics.Messages
	FailedAttempts    = metrics.FailedAttempts
	DeadLetters       = metrics.DeadLetters
	Reruns            = metrics.Reruns
	Running           = metrics.Running
	Waiting           = metrics.Waiting
	Stuck             = metrics.Stuck
	Paused            = metrics.Paused
	BlockedKeys       = metrics.BlockedKeys
	Batches           = metrics.Batches
	Batched           = metrics.Batched
	BatchesUndone     = metrics.BatchesUndone
	RelaySent         = metrics.RelaySent
	RelayFailed       = metrics.RelayFailed
	RelayQuarantined  = metrics.RelayQuarantined
	RelayOutages      = metrics.RelayOutages
	RelayLeasesLost   = metrics.RelayLeasesLost
	RelayPurgeFailing = metrics.RelayPurgeFailing
	BreakerState      = metrics.BreakerState
	BreakerCalls      = metrics.BreakerCalls
	BreakerFailures   = metrics.BreakerFailures
	BreakerRejected   = metrics.BreakerRejected
	BreakerOpened     = metrics.BreakerOpened
	BacklogUp         = metrics.BacklogUp
	BacklogTruncated  = metrics.BacklogTruncated
	OpenLetters       = metrics.OpenLetters
	StoredMessages    = metrics.StoredMessages
	StoredAge         = metrics.StoredAge
	ReadyAge          = metrics.ReadyAge
	Events            = metrics.Events
	EventAge          = metrics.EventAge
	UnknownCalls      = metrics.UnknownCalls
	Losses            = metrics.Losses
)

// Catalogue is [metrics.Catalogue].
func Catalogue() []Definition { return metrics.Catalogue() }

// NewBacklog is [metrics.NewBacklog].
func NewBacklog(pool *pgxpool.Pool, schemaName string, timeout time.Duration, logger *slog.Logger) (*Backlog, error) {
	return metrics.NewBacklog(pool, schemaName, timeout, logger)
}

// NewSnapshot is [metrics.NewSnapshot].
func NewSnapshot() *Snapshot { return metrics.NewSnapshot() }

// Text is [metrics.Text].
func Text(value string) string { return metrics.Text(value) }
