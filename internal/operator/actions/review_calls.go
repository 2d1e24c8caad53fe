package actions

import (
	"context"
	"fmt"
	"slices"

	"github.com/google/uuid"
	"github.com/jackc/pgx/v5/pgtype"

	"github.com/semel-go/semel/internal/postgres/pgscan"
	"github.com/semel-go/semel/internal/postgres/sqlstate"
	"github.com/semel-go/semel/internal/tables/callstore"
	"github.com/semel-go/semel/internal/tables/inboxstore"
)

// This file has the part of a [Review] that concerns the calls of its messages.

// reviewedCalls describes the calls of one message.
type reviewedCalls struct {
	// done and unknown have the steps of the calls that the provider has, or may have, carried out.
	// unresolved has the unknown ones for which no operator has allowed a retry.
	done, unknown, unresolved []string

	// resends has the calls that the provider may carry out twice if the message runs again.
	resends []resend

	entered []EnteredResult

	// decisions changes with each decision on one of the calls. It is 0 without one.
	decisions int64
}

// resend is a call that an operator has allowed to be sent again.
type resend struct {
	step    string
	sameKey bool
}

// EnteredResult names a call whose result is from an operator.
type EnteredResult struct {
	callstore.Ref
	By string
}

// withCalls adds their calls to the messages of r.
func (s Store) withCalls(ctx context.Context, db inboxstore.DB, r Review) (Review, error) {
	consumers, ids := make([]int32, len(r.messages)), make([]string, len(r.messages))
	for i := range r.messages {
		consumers[i], ids[i] = r.messages[i].consumerID, uuid.UUID(r.messages[i].claimedAs).String()
	}
	var (
		number    int
		step, by  string
		f         callstore.Facts
		wasSent   bool
		decisions pgtype.Int8
	)
	err := pgscan.Each(ctx, db, []any{&number, &step, &f.State, &wasSent, &f.Resolved, &by, &f.Entered, &decisions}, func() {
		m := &r.messages[number-1]
		isRetry := f.State == callstore.Ready && wasSent
		switch {
		case f.State == callstore.Done:
			m.done = append(m.done, step)
		case f.State == callstore.Started || f.State == callstore.Unknown:
			m.unknown, m.unresolved = append(m.unknown, step), append(m.unresolved, step)
		case isRetry:
			m.unknown = append(m.unknown, step)
		}
		if callstore.Judge(f, callstore.RunMessage()).MayActTwice {
			m.resends = append(m.resends, resend{step: step, sameKey: isRetry})
		}
		if f.Entered {
			m.entered = append(m.entered, EnteredResult{Ref: callstore.Ref{ConsumerID: m.consumerID, MessageID: m.claimedAs, Step: step}, By: by})
		}
		if decisions.Valid {
			m.decisions = decisions.Int64
		}
	}, s.sql("review_calls"), consumers, ids)

	// If a program makes no calls, its role may lack the privilege to read them.
	if err != nil && !sqlstate.IsMisinstalled(err) {
		return Review{}, fmt.Errorf("review calls: %w", err)
	}
	r.hasReadCalls = err == nil
	return r, nil
}

// Decisions returns a number that changes with each decision on a call of the reviewed messages.
// It is 0 without one.
func (r Review) Decisions() (sum int64) {
	for i := range r.messages {
		sum += r.messages[i].decisions
	}
	return sum
}

// EnteredResults returns the calls whose result is from an operator.
func (r Review) EnteredResults() (entered []EnteredResult) {
	for i := range r.messages {
		entered = append(entered, r.messages[i].entered...)
	}
	return entered
}

// ReplayAfterCall returns the caution for [Store.ReplayAfterCall]. It is about the message's other calls,
// because [BeforeResolve] covers the one of this step.
func (r Review) ReplayAfterCall(step string) Caution {
	warnings := r.collect(func(m *reviewed) []string {
		return resendWarnings(slices.DeleteFunc(slices.Clone(m.resends), func(c resend) bool { return c.step == step }))
	})
	return Caution{Warnings: warnings, Confirm: len(warnings) > 0}
}

// resends returns the warnings about calls that a replay may make the provider carry out twice.
func (r Review) resends() []string {
	return r.collect(func(m *reviewed) []string { return resendWarnings(m.resends) })
}

func resendWarnings(resends []resend) (texts []string) {
	for _, c := range resends {
		format := "The call %.64q is sent again with a new key, because an operator has resolved it as not done. If the provider did carry it out, it acts twice."
		if c.sameKey {
			format = "The call %.64q is sent again, because an operator has allowed a retry. If the provider does not recognise the key, it may act twice."
		}
		texts = append(texts, fmt.Sprintf(format, c.step))
	}
	return texts
}
