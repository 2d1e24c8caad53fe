// Package retention decides how long a consumer keeps its records, and purges the expired ones.
//
// A webhook provider may send copies for longer than the default retention. The longest such time is the
// providers' retention. It is stored in the database, because the process that purges may have no webhook
// handler.
//
// Each process also records its retention. A process with the default inherits a recorded time that is longer,
// because another deployment of the consumer may need it. Only a retention that the user has set shortens it.
package retention

import (
	"context"
	"embed"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/semel-go/semel/dedup"
	"github.com/semel-go/semel/inbox/internal/journal"
	"github.com/semel-go/semel/inbox/internal/startup"
	"github.com/semel-go/semel/internal/control"
	"github.com/semel-go/semel/internal/pace"
	"github.com/semel-go/semel/internal/postgres/purgeloop"
	"github.com/semel-go/semel/internal/postgres/sqlfiles"
	"github.com/semel-go/semel/internal/postgres/sqlstate"
	"github.com/semel-go/semel/internal/tables/consumerpause"
	"github.com/semel-go/semel/internal/tables/dedupstore"
	"github.com/semel-go/semel/internal/tables/dlqstore"
	"github.com/semel-go/semel/schema"
)

const (
	// maxProviderRetention is the bound of the column consumers.provider_retention.
	maxProviderRetention = 100 * 360 * 24 * time.Hour

	// maxRaiseTries limits the retries after conflicts with other writers of the consumer's row.
	maxRaiseTries = 20
)

//go:embed queries
var queries embed.FS

// Config configures a [Keeper]. The durations are those of inbox.Config, with their defaults.
type Config struct {
	Pool             *pgxpool.Pool
	Schema, Consumer string
	Records          dedupstore.Store
	Letters          dlqstore.Store
	Pauses           consumerpause.Store
	Journal          *journal.Journal
	Startup          *startup.Checks
	Logger           *slog.Logger

	// Retention is how long the record of a handled message is kept. IsDefault reports that the user has not
	// set it. Only then do the providers' retention and the recorded one extend it.
	Retention time.Duration
	IsDefault bool

	DeadLetterRetention   time.Duration
	DeadLetterRedactAfter time.Duration
	DecisionRetention     time.Duration
	StatementTimeout      time.Duration

	// Settings returns the consumer's settings, which "semel doctor" checks. They are recorded with the retention.
	Settings func() dedupstore.Settings

	// IsCatchingUp reports whether messages that piled up during an operator's pause may still wait in the
	// broker. No record is purged during that time.
	IsCatchingUp func() bool
}

// Keeper holds the retention of one consumer, and purges by it. It is safe for concurrent use.
type Keeper struct {
	cfg    Config
	sql    sqlfiles.Set
	rhythm purgeloop.Rhythm

	// longest is the longest time that a webhook handler of this process has asked for.
	longest atomic.Int64

	// stored is the value that longest had at the last write to the database. If longest is higher, another
	// write is due.
	stored atomic.Int64

	// noted reports that the recorded settings have the current retention.
	noted atomic.Bool

	// isDenied reports that the last write of the providers' retention has failed for lack of a privilege.
	isDenied atomic.Bool

	// isAdmitted is set once [Keeper.Admit] has passed.
	isAdmitted atomic.Bool

	// loggedInherited is the inherited retention that the process has last logged.
	loggedInherited atomic.Int64

	warnedOfShort, warnedOfGrant sync.Once
}

// New returns a keeper. It does no I/O.
func New(cfg Config) *Keeper {
	return &Keeper{rhythm: purgeloop.Usual(), cfg: cfg, sql: sqlfiles.Load(queries, cfg.Schema)}
}

// Ask notes that a webhook handler of this process needs a retention of at least d. It does no I/O.
func (k *Keeper) Ask(d time.Duration) {
	d = min(d, maxProviderRetention)
	for known := k.asked(); known < d; known = k.asked() {
		k.longest.CompareAndSwap(int64(known), int64(d))
	}
}

func (k *Keeper) asked() time.Duration { return time.Duration(k.longest.Load()) }

func (k *Keeper) isStored() bool { return k.stored.Load() >= k.longest.Load() }

// Record stores the retention and the settings when the consumer starts. It only logs a failure, and
// [Keeper.RetryWrite] tries again.
func (k *Keeper) Record(ctx context.Context, db dedup.DB) {
	k.warnOfSettings(ctx, k.noteSettings(ctx, db))
}

// RecordAgain is [Keeper.Record] for settings that have changed since the start.
func (k *Keeper) RecordAgain(ctx context.Context) {
	k.noted.Store(false)
	k.warnOfSettings(ctx, k.cfg.Startup.Repeat(ctx, func() bool { return false }, k.noteSettings))
}

// Admit refuses the consumer's start if the role may not store a providers' retention that is longer than the
// default. A process without the webhook handler would then purge ids that the provider can still resend.
// Call it after the start checks. Once it has passed it always does, so it never stops a running consumer.
func (k *Keeper) Admit(ctx context.Context) error {
	isSafe := func() bool {
		return k.isAdmitted.Load() || !k.isDenied.Load() || !k.cfg.IsDefault || k.asked() <= k.cfg.Retention
	}
	if !isSafe() { // the role may have the grant by now
		k.warnOfSettings(ctx, k.cfg.Startup.Repeat(ctx, isSafe, k.noteSettings))
	}
	if !isSafe() {
		return fmt.Errorf("start consumer %q: store the retention of webhook providers, without which a late duplicate is processed again: %w: "+
			"apply the output of `semel migrate grants`", k.cfg.Consumer, control.Refusal(schema.ErrForbidden))
	}
	k.isAdmitted.Store(true)
	return nil
}

// StoreAsked writes the retention of [Keeper.Ask] to the database. If that is already stored, it does no
// I/O.
func (k *Keeper) StoreAsked(ctx context.Context) error {
	if k.isStored() {
		return nil
	}
	// Repeat waits for concurrent callers, and then runs noteSettings once, unless isStored has become true.
	err := k.cfg.Startup.Repeat(ctx, k.isStored, k.noteSettings)
	if err != nil && !k.isStored() {
		return fmt.Errorf("extend the retention of consumer %q: %w", k.cfg.Consumer, startup.MarkOutage(ctx, k.cfg.Startup.Explain(err)))
	}
	k.warnOfSettings(ctx, err)
	return nil
}

// warnOfSettings logs an error of [Keeper.noteSettings] that must not stop the consumer. For example, an
// operator's pause locks the consumer's row while its COMMIT waits for a standby. Going on is safe, because
// [Keeper.StoreAsked] stores the providers' retention before any of their messages.
func (k *Keeper) warnOfSettings(ctx context.Context, err error) {
	if err != nil && !errors.Is(ctx.Err(), context.Canceled) {
		k.cfg.Logger.WarnContext(ctx, "could not save the consumer's settings: semel doctor and semel inbox purge still see the previous ones", slog.Any("error", k.cfg.Startup.Explain(err)))
	}
}

// RetryWrite repeats a failed write of the settings until ctx ends. Otherwise it does no I/O.
func (k *Keeper) RetryWrite(ctx context.Context) {
	for pace.Sleep(k.cfg.StatementTimeout, ctx.Done()) {
		_ = k.cfg.Startup.Repeat(ctx, k.noted.Load, k.noteSettings) // the first failure was logged
	}
}

// noteSettings stores the providers' retention, and records the settings with the retention that results. It
// repeats if another process has raised the providers' retention meanwhile. Otherwise "semel doctor" would
// see an outdated value. It runs only within the start checks or [startup.Checks.Repeat], so calls never overlap.
func (k *Keeper) noteSettings(ctx context.Context, db dedup.DB) error {
	ctx, cancel := context.WithTimeout(ctx, k.cfg.StatementTimeout)
	defer cancel()
	k.noted.Store(false)
	asked, settings := k.asked(), k.cfg.Settings()

	// noted is the retention that this call has last recorded, and 0 before that. So the loop usually runs
	// twice: the first round records the settings, and the second finds the retention unchanged.
	var noted time.Duration
	for {
		current, _, err := k.agreeOnRetention(ctx, db, asked)
		if err != nil {
			return err
		}
		k.stored.Store(int64(asked))
		if current == noted {
			k.noted.Store(true)
			return nil
		}
		settings.Retention, noted = current, current
		if k.cfg.IsDefault {
			settings.DefaultRetention = current
		}
		if err := k.cfg.Records.NoteSettings(ctx, db, k.cfg.Consumer, settings); err != nil {
			return err
		}
	}
}

// agreeOnRetention raises the providers' retention in the database to asked. It returns the retention of this
// process on its own, and the one by which it purges. They differ if it inherits the recorded retention.
// A negative time means forever.
func (k *Keeper) agreeOnRetention(ctx context.Context, db dedup.DB, asked time.Duration) (own, inForce time.Duration, err error) {
	needed, recorded, err := k.readRetentions(ctx, db)
	if err != nil {
		return 0, 0, err
	}
	if needed < asked {
		if err := k.raiseProviderRetention(ctx, db, asked); err != nil {
			return 0, 0, fmt.Errorf("store the retention of webhook providers: %w", err)
		}
		needed = asked
	} else {
		k.isDenied.Store(false) // another process may have stored it
	}
	if k.cfg.IsDefault {
		own = max(k.cfg.Retention, needed)
		return own, k.inherit(ctx, own, recorded), nil
	}
	if k.cfg.purgesRecords() && k.cfg.Retention < needed {
		k.warnedOfShort.Do(func() {
			k.cfg.Logger.WarnContext(ctx, "Retention is shorter than the webhook provider's resend window: a late duplicate will be processed again",
				slog.Duration("retention", k.cfg.Retention), slog.Duration("needed", needed))
		})
	}
	return k.cfg.Retention, k.cfg.Retention, nil
}

// readRetentions returns the providers' retention and the recorded one. Each is 0 if there is none.
func (k *Keeper) readRetentions(ctx context.Context, db dedup.DB) (needed, recorded time.Duration, err error) {
	var neededMicros, recordedMicros int64
	if err := db.QueryRow(ctx, k.sql("retentions"), dedup.ConsumerID(k.cfg.Consumer)).Scan(&neededMicros, &recordedMicros); err != nil {
		return 0, 0, fmt.Errorf("read the consumer's retention: %w", err)
	}
	return time.Duration(neededMicros) * time.Microsecond, time.Duration(recordedMicros) * time.Microsecond, nil
}

// inherit returns the longer of a default retention and the recorded one. It logs each time that it inherits
// once, because a single backfill with KeepForever would otherwise end all purging unnoticed.
func (k *Keeper) inherit(ctx context.Context, own, recorded time.Duration) time.Duration {
	settings := dedupstore.Settings{Retention: recorded, DefaultRetention: own}
	if !settings.InheritsRetention() {
		k.loggedInherited.Store(0)
		return own
	}
	if k.loggedInherited.Swap(int64(recorded)) != int64(recorded) {
		kept := recorded.String()
		if recorded < 0 {
			kept = "forever"
		}
		k.cfg.Logger.WarnContext(ctx, "using the longer retention that another process has recorded: set Retention in every process to confirm or shorten it",
			slog.String("retention", kept), slog.Duration("default", own))
	}
	return recorded
}

// raiseProviderRetention stores asked, unless a longer time is stored. If the role lacks the privilege, it
// only warns, so that a running service keeps accepting webhooks. [Keeper.Admit] refuses a start.
func (k *Keeper) raiseProviderRetention(ctx context.Context, db dedup.DB, asked time.Duration) (err error) {
	for range maxRaiseTries {
		_, err = db.Exec(ctx, k.sql("raise_provider_retention"), dedup.ConsumerID(k.cfg.Consumer), asked)
		if !sqlstate.Is(err, sqlstate.Serialization) {
			break
		}
	}
	isDenied := sqlstate.Is(err, sqlstate.Forbidden)
	k.isDenied.Store(isDenied)
	if !isDenied {
		return err
	}
	k.warnedOfGrant.Do(func() {
		k.cfg.Logger.WarnContext(ctx, "could not store the retention of a webhook provider: apply the output of `semel migrate grants`",
			slog.Duration("needed", asked), slog.Any("error", err))
	})
	return nil
}
