// Package figures gives the telemetry modules the names of package internal/figures.
//
// A program may update the library without those modules, so these names must stay.
// A new metric needs no name here: the modules find it in [Catalogue].
package figures

import (
	"log/slog"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/semel-go/semel/internal/figures"
)

type (
	// Backlog is [figures.Backlog].
	Backlog = figures.Backlog

	// Definition is [figures.Definition].
	Definition = figures.Definition

	// Kind is [figures.Kind].
	Kind = figures.Kind

	// Labels is [figures.Labels].
	Labels = figures.Labels

	// Metric is [figures.Metric].
	Metric = figures.Metric

	// Process is [figures.Process].
	Process = figures.Process

	// Series is [figures.Series].
	Series = figures.Series

	// Snapshot is [figures.Snapshot].
	Snapshot = figures.Snapshot
)

// The kinds.
const (
	Counter = figures.Counter
	Gauge   = figures.Gauge
	Maximum = figures.Maximum
	Age     = figures.Age
)

// The bounds of [Labels].
const (
	MaxLabels = figures.MaxLabels
	Others    = figures.Others
)

// The metrics.
const (
	Messages          = figures.Messages
	FailedAttempts    = figures.FailedAttempts
	DeadLetters       = figures.DeadLetters
	Reruns            = figures.Reruns
	Running           = figures.Running
	Waiting           = figures.Waiting
	Stuck             = figures.Stuck
	Paused            = figures.Paused
	BlockedKeys       = figures.BlockedKeys
	Batches           = figures.Batches
	Batched           = figures.Batched
	BatchesUndone     = figures.BatchesUndone
	RelaySent         = figures.RelaySent
	RelayFailed       = figures.RelayFailed
	RelayQuarantined  = figures.RelayQuarantined
	RelayOutages      = figures.RelayOutages
	RelayLeasesLost   = figures.RelayLeasesLost
	RelayPurgeFailing = figures.RelayPurgeFailing
	BreakerState      = figures.BreakerState
	BreakerCalls      = figures.BreakerCalls
	BreakerFailures   = figures.BreakerFailures
	BreakerRejected   = figures.BreakerRejected
	BreakerOpened     = figures.BreakerOpened
	BacklogUp         = figures.BacklogUp
	BacklogTruncated  = figures.BacklogTruncated
	OpenLetters       = figures.OpenLetters
	StoredMessages    = figures.StoredMessages
	StoredAge         = figures.StoredAge
	ReadyAge          = figures.ReadyAge
	Events            = figures.Events
	EventAge          = figures.EventAge
	UnknownCalls      = figures.UnknownCalls
	Losses            = figures.Losses
)

// Catalogue is [figures.Catalogue].
func Catalogue() []Definition { return figures.Catalogue() }

// NewBacklog is [figures.NewBacklog].
func NewBacklog(pool *pgxpool.Pool, schemaName string, timeout time.Duration, logger *slog.Logger) (*Backlog, error) {
	return figures.NewBacklog(pool, schemaName, timeout, logger)
}

// NewSnapshot is [figures.NewSnapshot].
func NewSnapshot() *Snapshot { return figures.NewSnapshot() }

// Text is [figures.Text].
func Text(value string) string { return figures.Text(value) }
