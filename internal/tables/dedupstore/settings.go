package dedupstore

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"math"
	"strconv"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgtype"

	"github.com/semel-go/semel/dedup"
	"github.com/semel-go/semel/internal/postgres/pgscan"
	"github.com/semel-go/semel/internal/postgres/sqlstate"
)

// Settings is the part of a consumer's configuration that `semel doctor` compares with the
// database and the broker. Zero means unknown, and a negative duration means unlimited.
type Settings struct {
	Workers  int // concurrent handlers
	PoolSize int // maximum connections of the pool
	MaxBatch int // messages per transaction; 0 also if the consumer cannot use batches

	// PoolNeeded is set if a semel.Service has left the consumer one worker, because the Workers of other
	// consumers take the pool. It is the pool size that gives it a second one.
	PoolNeeded int

	// PoolID is equal for the consumers of one process that use the same pool. It is empty
	// in a semel.Service, which limits the handlers of all its consumers together.
	PoolID string

	// HasNoSource is set if a semel.Service runs the consumer without a source, as for timers or webhooks.
	HasNoSource bool

	Retention      time.Duration // of message records
	HandlerTimeout time.Duration // of one attempt
	MaxPayload     int           // bytes
	Ordering       string        // "per_key", "strict", "via_inbox", "serial"
	TooOld         string        // for a message so old that its record may be purged: "dead_letter", "run"

	RetryAttempts int           // total attempts before dead-lettering
	RetryMaxAge   time.Duration // measured from the first failed attempt

	// RetryShortest and RetryLongest bound the sum of the delays between the attempts
	// of a message that always fails.
	RetryShortest, RetryLongest time.Duration

	DeadLetterRetention time.Duration // of resolved and discarded dead letters

	// DefaultRetention is set by a process whose user has set no retention. It is the time that this process
	// would use on its own.
	DefaultRetention time.Duration
}

// InheritsRetention reports whether a process with the default uses the longer retention of another process.
func (s Settings) InheritsRetention() bool {
	return s.DefaultRetention > 0 && (s.Retention < 0 || s.Retention > s.DefaultRetention)
}

// ConsumerSettings are the recorded settings of one consumer.
type ConsumerSettings struct {
	Consumer string

	// Settings were recorded at the consumer's last start. They are zero if none
	// were recorded.
	Settings Settings

	// NotedAt is when the settings were recorded, or zero.
	NotedAt time.Time

	// Err is set if the stored settings cannot be decoded, as after a manual edit.
	// Settings is zero then.
	Err error
}

// storedSettings is the JSON form of [Settings].
type storedSettings struct {
	Workers             int     `json:"workers,omitempty"`
	PoolSize            int     `json:"pool_size,omitempty"`
	PoolNeeded          int     `json:"pool_needed,omitempty"`
	PoolID              string  `json:"pool_id,omitempty"`
	HasNoSource         bool    `json:"no_source,omitempty"`
	MaxBatch            int     `json:"max_batch,omitempty"`
	Retention           seconds `json:"retention,omitempty"`
	DefaultRetention    seconds `json:"default_retention,omitempty"`
	HandlerTimeout      seconds `json:"handler_timeout,omitempty"`
	MaxPayload          int     `json:"max_payload,omitempty"`
	Ordering            string  `json:"ordering,omitempty"`
	TooOld              string  `json:"too_old,omitempty"`
	RetryAttempts       int     `json:"retry_attempts,omitempty"`
	RetryMaxAge         seconds `json:"retry_max_age,omitempty"`
	RetryShortest       seconds `json:"retry_shortest,omitempty"`
	RetryLongest        seconds `json:"retry_longest,omitempty"`
	DeadLetterRetention seconds `json:"dead_letter_retention,omitempty"`
}

// forever is the decoded value of every negative duration.
const forever time.Duration = -1

// seconds is a duration that is stored in seconds, for readability.
type seconds time.Duration

// MarshalJSON implements [json.Marshaler].
func (s seconds) MarshalJSON() ([]byte, error) {
	if s < 0 {
		return []byte("-1"), nil
	}
	return strconv.AppendFloat(nil, time.Duration(s).Seconds(), 'f', -1, 64), nil
}

// UnmarshalJSON implements [json.Unmarshaler].
func (s *seconds) UnmarshalJSON(text []byte) error {
	var n float64
	if err := json.Unmarshal(text, &n); err != nil {
		return err
	}
	switch nanoseconds := math.Round(n * float64(time.Second)); {
	case n < 0:
		*s = seconds(forever)
	case nanoseconds >= math.MaxInt64:
		return fmt.Errorf("duration of %g seconds is out of range", n)
	default:
		*s = seconds(nanoseconds)
	}
	return nil
}

// maxNoteTries limits the retries after conflicts with processes that start at the same time.
const maxNoteTries = 20

// NoteSettings records a consumer's settings if they have changed or are over a day old. It
// does nothing for an unregistered consumer. An empty Ordering keeps a recorded "strict" or "via_inbox",
// and is otherwise recorded as "per_key". With a DefaultRetention, it keeps a recorded retention that is longer.
//
// It ignores a permission error, because a consumer also runs without recorded
// settings. That error would abort a transaction, so db must be a pool or a
// connection outside a transaction. The write does not wait for a synchronous standby.
func (s Store) NoteSettings(ctx context.Context, db dedup.DB, consumer string, settings Settings) error {
	text, err := json.Marshal(storedSettings{
		Workers: settings.Workers, PoolSize: settings.PoolSize, PoolNeeded: settings.PoolNeeded, PoolID: settings.PoolID, MaxBatch: settings.MaxBatch,
		Retention: seconds(settings.Retention), HandlerTimeout: seconds(settings.HandlerTimeout),
		MaxPayload: settings.MaxPayload, Ordering: cmp.Or(settings.Ordering, "per_key"), TooOld: settings.TooOld, HasNoSource: settings.HasNoSource,
		RetryAttempts: settings.RetryAttempts, RetryMaxAge: seconds(settings.RetryMaxAge),
		RetryShortest: seconds(settings.RetryShortest), RetryLongest: seconds(settings.RetryLongest),
		DeadLetterRetention: seconds(settings.DeadLetterRetention), DefaultRetention: seconds(settings.DefaultRetention),
	})
	if err == nil {
		// The third argument lets the commit skip the wait for a standby. If a caller passes a transaction after
		// all, that would also weaken the commit of its other writes, so the argument is false then.
		_, inTx := db.(pgx.Tx)
		_, err = db.Exec(ctx, s.sql("settings_note"), dedup.ConsumerID(consumer), string(text), !inTx, settings.Ordering == "")
		// Above READ COMMITTED, a process that starts concurrently causes a conflict.
		// If every retry conflicts, the other process has recorded its settings.
		for tries := 0; sqlstate.Is(err, sqlstate.Serialization) && tries < maxNoteTries; tries++ {
			_, err = db.Exec(ctx, s.sql("settings_note"), dedup.ConsumerID(consumer), string(text), !inTx, settings.Ordering == "")
		}
	}
	if err != nil && !sqlstate.Is(err, sqlstate.Forbidden, sqlstate.Serialization) {
		return fmt.Errorf("record the settings of consumer %.64q: %w", consumer, err)
	}
	return nil
}

// NoteDefaultRetention adds [Settings.DefaultRetention] to the settings that another process has recorded, and
// leaves the rest of them. Like [Store.NoteSettings], it ignores a permission error and a conflict.
func (s Store) NoteDefaultRetention(ctx context.Context, db dedup.DB, consumer string, retention time.Duration) error {
	_, err := db.Exec(ctx, s.sql("settings_note_default"), dedup.ConsumerID(consumer), retention.Seconds())
	if err != nil && !sqlstate.Is(err, sqlstate.Forbidden, sqlstate.Serialization) {
		return fmt.Errorf("record the default retention of consumer %.64q: %w", consumer, err)
	}
	return nil
}

// LoadSettings returns the settings of all registered consumers, ordered by name. It
// reports unreadable settings in [ConsumerSettings.Err].
func (s Store) LoadSettings(ctx context.Context, db dedup.Querier) ([]ConsumerSettings, error) {
	all, err := pgscan.All(ctx, db, decodeSettings, s.sql("settings_load"))
	if err != nil {
		return nil, fmt.Errorf("load the settings of consumers: %w", err)
	}
	return all, nil
}

// decodeSettings reads a row of queries/settings_load.sql.
func decodeSettings(row pgx.CollectableRow) (ConsumerSettings, error) {
	var c ConsumerSettings
	var text []byte
	var at pgtype.Timestamptz
	if err := row.Scan(&c.Consumer, &text, pgscan.Time(&at)); err != nil || text == nil {
		return c, err
	}
	c.NotedAt = at.Time
	var stored storedSettings
	if err := json.Unmarshal(text, &stored); err != nil {
		c.Err = fmt.Errorf("read the settings of consumer %.64q: %w", c.Consumer, err)
		return c, nil
	}
	c.Settings = Settings{
		Workers: stored.Workers, PoolSize: stored.PoolSize, PoolNeeded: stored.PoolNeeded, PoolID: stored.PoolID, MaxBatch: stored.MaxBatch,
		Retention: time.Duration(stored.Retention), HandlerTimeout: time.Duration(stored.HandlerTimeout),
		MaxPayload: stored.MaxPayload, Ordering: stored.Ordering, TooOld: stored.TooOld, HasNoSource: stored.HasNoSource,
		RetryAttempts: stored.RetryAttempts, RetryMaxAge: time.Duration(stored.RetryMaxAge),
		RetryShortest: time.Duration(stored.RetryShortest), RetryLongest: time.Duration(stored.RetryLongest),
		DeadLetterRetention: time.Duration(stored.DeadLetterRetention), DefaultRetention: time.Duration(stored.DefaultRetention),
	}
	return c, nil
}
