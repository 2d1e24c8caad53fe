package actions

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgtype"

	"github.com/semel-go/semel/dedup"
	"github.com/semel-go/semel/internal/display"
	"github.com/semel-go/semel/internal/postgres/pgscan"
	"github.com/semel-go/semel/internal/postgres/sqlstate"
	"github.com/semel-go/semel/internal/tables/audit"
	"github.com/semel-go/semel/internal/tables/buckets"
	"github.com/semel-go/semel/internal/tables/inboxstore"
	"github.com/semel-go/semel/internal/tables/lostcommits"
)

// This file divides a consumer's buckets between a database and its clone (ADR 28). Each Kafka message
// belongs to one bucket, and a database handles a range of them: see package buckets.
//
// The two databases, called halves, must continue at the same offsets, with the same effects. A half that
// is behind would handle messages again that the other has handled. A half that is ahead would skip some.
// So a split sees both databases at once, and refuses unless they are equal and at rest: no consumer runs,
// and no work is unfinished.

// Split is the request to divide the buckets of a consumer.
type Split struct {
	Consumer string

	// Keep is the range that the database keeps. The clone gets the buckets after it.
	Keep buckets.Range

	// Confirmed applies the split. Without it, only the checks run.
	Confirmed bool

	By string
}

// SplitPlan is the result of a [Split].
type SplitPlan struct {
	// Whole is the range before the split, and Rest is that of the clone after it.
	Whole, Rest buckets.Range

	// Groups holds the values of SourceConfig.Group that the consumer has used with Whole.
	Groups []string

	// Unsplit names the other Kafka consumers whose messages both halves would take, in order.
	Unsplit []string
}

// Offset is a consumer's row in partition_offsets. Next is the offset at which Group continues in the
// partition.
type Offset struct {
	lostcommits.Partition
	Group string
	Next  int64

	// writtenAt changes whenever a process is given the partition.
	writtenAt time.Time
}

// Groups checks and copies the Kafka consumer groups of a split.
type Groups interface {
	// CheckKnown returns an error unless the group has commits for each topic of the offsets.
	CheckKnown(ctx context.Context, group string, offsets []Offset) error

	// Check returns an error unless the group from may be copied to the others. The offsets
	// are those that the database has for from.
	Check(ctx context.Context, from string, to []string, offsets []Offset) error

	// Copy gives the other groups the commits and checkpoints of from. It may be repeated. A checkpoint is
	// Kafka's copy of an offset that the database has, and reveals lost commits.
	Copy(ctx context.Context, from string, to []string) error
}

// half is one database of a split, with the state that its transaction has read.
type half struct {
	name    string // "the database" or "the clone", for errors
	tx      pgx.Tx
	owned   buckets.Range // the consumer's range before this transaction
	offsets []Offset      // the consumer's rows for all its groups

	// others holds the ranges of its other Kafka consumers.
	others map[string]buckets.Range

	// lastSeen is the latest sign of life of any consumer.
	lastSeen time.Time

	// obstacles is nil if the database is at rest.
	obstacles error
}

// Split narrows a consumer's range in db to req.Keep, and gives the rest to the clone. Each range
// gets a copy of the offsets. Without a clone, Split checks only db, and changes nothing.
//
// The two databases commit one after the other. If only one has committed, a repeat completes
// the split. If both have, it returns [ErrUnchanged]. A repeat also narrows a half that was
// restored from before the split. Its consumer then finds the lost commits by the checkpoints.
func (s Store) Split(ctx context.Context, db, clone inboxstore.DB, kafka Groups, req Split) (plan SplitPlan, err error) {
	err = s.withHalf(ctx, db, "the database", req.Consumer, func(own *half) error {
		if clone == nil {
			req.Confirmed = false
			plan, err = s.split(ctx, own, own, kafka, req)
			return err
		}
		return s.withHalf(ctx, clone, "the clone", req.Consumer, func(other *half) error {
			plan, err = s.split(ctx, own, other, kafka, req)
			return err
		})
	})
	if err != nil {
		return plan, fmt.Errorf("split consumer %.64q: %w", req.Consumer, err)
	}
	return plan, nil
}

// split checks that the two halves agree, copies the Kafka groups, and narrows both ranges. Unless the
// request is confirmed, it only checks. If there is no clone, the caller passes own for both halves.
func (s Store) split(ctx context.Context, own, clone *half, kafka Groups, req Split) (SplitPlan, error) {
	plan, err := planSplit(own, clone, req.Keep)
	plan.Unsplit = unsplit(own, clone)
	if err != nil {
		return plan, err
	}
	// If the ranges differ, an earlier try has narrowed one half. That try has also copied the Kafka groups, and
	// the narrowed half may have used its copy since, so a repeat must not copy them again.
	isFirstTry := own.owned == clone.owned

	// late is a half that still owns the whole range, and lacking is the range that it must get. A half
	// that has committed keeps its former offsets, so atSplit is the state at the time of the split.
	late, other, lacking := own, clone, req.Keep
	if own.owned != plan.Whole {
		late, other, lacking = clone, own, plan.Rest
	}
	offsets, atSplit := late.offsetsOf(plan.Whole), other.offsetsOf(plan.Whole)

	// On the first try the halves must be equal. A different lastSeen shows that some consumer has run in one of
	// them since the cloning. On a repeat, the late half may be behind if it was restored from a backup: its
	// consumer then finds the lost commits by the checkpoints. But it must not be ahead.
	isEqual := slices.Equal(offsets, atSplit) && own.lastSeen.Equal(clone.lastSeen)
	if isFirstTry && !isEqual {
		return plan, errors.New("the clone differs from the database, for example because a consumer has run since: stop all consumers, and clone again")
	}
	if len(offsets) == 0 {
		return plan, fmt.Errorf("%s has no Kafka offsets of the consumer: restore a later backup of it", late.name)
	}
	if !precede(offsets, atSplit) {
		return plan, fmt.Errorf("%s is ahead of the offsets that %s has from the split: if it was restored, restore an older backup of it; "+
			"if the split has failed and the clone has never run, clone again", late.name, other.name)
	}

	// A half that has its new range may be running again, so only a half with the whole range must be at rest.
	for _, h := range []*half{own, clone} {
		if h.owned == plan.Whole && h.obstacles != nil {
			return plan, h.obstacles
		}
	}

	// Each range has its own Kafka group. The first try needs the group of the whole range, to copy it. A
	// repeat needs the copy that the first try has made for the late half.
	for _, group := range plan.Groups {
		from := plan.Whole.Group(group)
		needed := from
		if !isFirstTry {
			needed = lacking.Group(group)
		}
		if err := kafka.CheckKnown(ctx, needed, ofGroup(offsets, from)); err != nil {
			return plan, err
		}
	}
	if isFirstTry {
		if err := copyGroups(ctx, kafka, own.offsets, plan, req); err != nil {
			return plan, err
		}
	}
	if !req.Confirmed {
		return plan, nil
	}
	if err := s.narrow(ctx, clone, plan, plan.Rest, req); err != nil {
		return plan, err
	}
	return plan, s.narrow(ctx, own, plan, req.Keep, req)
}

// planSplit works out the ranges. One of the two databases may have its new range already.
func planSplit(own, clone *half, keep buckets.Range) (plan SplitPlan, err error) {
	plan.Whole = own.owned
	// An earlier try may have narrowed the database. Unless it has narrowed the clone too, the clone still
	// has the whole range.
	if own.owned == keep {
		if clone.owned.Count == keep.Count && clone.owned.First == keep.Last+1 {
			return SplitPlan{Rest: clone.owned}, ErrUnchanged
		}
		plan.Whole = clone.owned
	}
	// A consumer that was never split may have the zero range, which here stands for all keep.Count buckets.
	whole := plan.Whole.Of(keep.Count)
	if keep.Count != whole.Count || keep.First != whole.First || keep.Last >= whole.Last {
		return plan, fmt.Errorf("the range to keep is %s: it must be the beginning of %s, and leave a bucket for the clone", keep, whole)
	}
	plan.Rest = buckets.Range{First: keep.Last + 1, Last: whole.Last, Count: whole.Count}
	if clone.owned != plan.Whole && clone.owned != plan.Rest {
		return plan, fmt.Errorf("the clone owns %s, and the database %s: it is not a clone of this database", clone.owned, own.owned)
	}
	// The name of a Kafka group is the configured name plus a suffix for its range, as in "orders.0-7of16".
	// Configured removes that suffix.
	for _, o := range own.offsetsOf(plan.Whole) {
		group, _ := plan.Whole.Configured(o.Group)
		plan.Groups = append(plan.Groups, group)
	}
	plan.Groups = slices.Compact(plan.Groups)
	if len(plan.Groups) == 0 {
		return plan, errors.New("the database has no Kafka offsets of the consumer: let it read Kafka with this release first")
	}
	return plan, nil
}

// unsplit returns the other consumers whose ranges in the two halves overlap.
func unsplit(own, clone *half) []string {
	names := []string{}
	for name, a := range own.others {
		b, isInBoth := clone.others[name]
		if isInBoth && a.Overlaps(b) {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	return names
}

// offsetsOf returns the offsets of the groups that have read r, which a suffix of the group's name shows.
// The zero range, of a consumer without buckets, has no suffix and matches every group. So if the half
// already owns a new range, the groups of that range are left out explicitly.
func (h *half) offsetsOf(r buckets.Range) []Offset {
	return slices.DeleteFunc(slices.Clone(h.offsets), func(o Offset) bool {
		_, isOfRange := r.Configured(o.Group)
		_, isOwned := h.owned.Configured(o.Group)
		return !isOfRange || h.owned != r && isOwned
	})
}

func ofGroup(offsets []Offset, group string) []Offset {
	return slices.DeleteFunc(slices.Clone(offsets), func(o Offset) bool { return o.Group != group })
}

// precede reports whether each of rows has a counterpart in later, and is not ahead of it in offset or
// time.
func precede(rows, later []Offset) bool {
	for _, row := range rows {
		i := slices.IndexFunc(later, func(o Offset) bool { return o.Group == row.Group && o.Partition == row.Partition })
		if i < 0 || row.Next > later[i].Next || row.writtenAt.After(later[i].writtenAt) {
			return false
		}
	}
	return true
}

// copyGroups checks all groups, and copies them if the split is confirmed.
func copyGroups(ctx context.Context, kafka Groups, offsets []Offset, plan SplitPlan, req Split) error {
	names := func(group string) (from string, to []string) {
		return plan.Whole.Group(group), []string{req.Keep.Group(group), plan.Rest.Group(group)}
	}
	for _, group := range plan.Groups {
		from, to := names(group)
		if err := kafka.Check(ctx, from, to, ofGroup(offsets, from)); err != nil {
			return err
		}
	}
	if !req.Confirmed {
		return nil
	}
	for _, group := range plan.Groups {
		from, to := names(group)
		if err := kafka.Copy(ctx, from, to); err != nil {
			return err
		}
	}
	return nil
}

// narrow stores the new range of a half, copies its offsets to the groups of that range, and records the
// decision in the audit. It does nothing if the half already has that range.
func (s Store) narrow(ctx context.Context, h *half, plan SplitPlan, to buckets.Range, req Split) error {
	if h.owned == to {
		return nil
	}
	id := dedup.ConsumerID(req.Consumer)
	// With an empty name, Group returns only the suffix that the range adds to the names of its groups.
	_, err := h.tx.Exec(ctx, s.sql("split_narrow"), id, to.First, to.Last, to.Count, plan.Groups, plan.Whole.Group(""), to.Group(""))
	if err == nil {
		detail := fmt.Sprintf("buckets %s, of %s", to, plan.Whole.Of(to.Count))
		err = s.decisions.Record(ctx, h.tx, audit.Decision{Action: audit.Split, By: req.By, ConsumerID: id, Detail: detail})
	}
	if err != nil {
		return fmt.Errorf("narrow the range in %s: %w", h.name, err)
	}
	return nil
}

// withHalf runs do in a transaction of db, during which no Kafka source can begin to deliver.
func (s Store) withHalf(ctx context.Context, db inboxstore.DB, name, consumer string, do func(*half) error) error {
	return pgx.BeginTxFunc(ctx, db, pgx.TxOptions{IsoLevel: pgx.ReadCommitted}, func(tx pgx.Tx) error {
		h := &half{name: name, tx: tx}
		err := s.readHalf(ctx, h, consumer)
		switch {
		case sqlstate.Is(err, sqlstate.LockTimeout):
			return fmt.Errorf("%s is locked: another split is in progress, or both connection strings name one database", name)
		case err != nil:
			return fmt.Errorf("read %s: %w", name, err)
		}
		return do(h)
	})
}

// readHalf locks partition_offsets, and then fills in h. A Kafka source writes to that table before its first
// delivery, so the lock keeps sources from starting.
func (s Store) readHalf(ctx context.Context, h *half, consumer string) (err error) {
	if _, err := h.tx.Exec(ctx, s.sql("split_lock")); err != nil {
		return err
	}
	h.owned, err = s.ranges.Load(ctx, h.tx, consumer)
	if err != nil {
		return err
	}
	h.others, err = s.ranges.List(ctx, h.tx)
	if err != nil {
		return err
	}
	delete(h.others, consumer)
	var o Offset
	targets := []any{&o.Group, &o.Topic, &o.TopicID, &o.Number, &o.Next, pgscan.FiniteTime(&o.writtenAt)}
	err = pgscan.Each(ctx, h.tx, targets, func() {
		o.writtenAt = o.writtenAt.UTC() // so that rows compare with ==
		h.offsets = append(h.offsets, o)
	}, s.sql("split_offsets"), dedup.ConsumerID(consumer))
	if err != nil {
		return err
	}
	return s.readObstacles(ctx, h)
}

// readObstacles finds the work that both halves would do. It covers all consumers, because the clone has them all.
func (s Store) readObstacles(ctx context.Context, h *half) error {
	losses, err := s.losses.List(ctx, h.tx, lostcommits.Filter{})
	if err != nil {
		return err
	}
	kinds := []struct {
		noun, todo string
		count      int64
	}{
		{noun: "running consumer", todo: "stop all processes"},
		{noun: "stored message", todo: "see semel inbox list"},
		{noun: "open dead letter", todo: "see semel dlq list"},
		{noun: "unpublished event", todo: "see semel outbox list"},
		{noun: "unfinished call", todo: "see semel calls list"},
		{noun: "open loss report", todo: "see semel recover", count: int64(len(losses))},
	}
	var lastSeen pgtype.Timestamptz
	targets := []any{pgscan.Time(&lastSeen), &kinds[0].count, &kinds[1].count, &kinds[2].count, &kinds[3].count, &kinds[4].count}
	if err := pgscan.Into(ctx, h.tx, targets, s.sql("split_obstacles")); err != nil {
		return err
	}
	h.lastSeen = lastSeen.Time
	var found []string
	for _, kind := range kinds {
		if kind.count > 0 {
			found = append(found, fmt.Sprintf("%s (%s)", display.Count(kind.count, kind.noun), kind.todo))
		}
	}
	if len(found) > 0 {
		h.obstacles = fmt.Errorf("%s has work that both halves would do: %s", h.name, strings.Join(found, ", "))
	}
	return nil
}
