package main

import (
	"context"
	"errors"
	"net/http"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/semel-go/semel/dedup"
	"github.com/semel-go/semel/dedup/calls"
	"github.com/semel-go/semel/dlq"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/inbox/repair"
	"github.com/semel-go/semel/outbox"
)

// The key and the data of the person who is erased.
const (
	person   = "cus_77"
	email    = "dora@shop.example"
	personal = `{"email":"` + email + `"}`
)

var personalRequest = request{"dora", "/cards", "application/json", personal, http.StatusPaymentRequired}

func profile(suffix string, version int64) *handler.Message {
	return versioned(person+":"+suffix, person, personal, version)
}

// newProfiles returns the consumer of the person's messages. It refuses version 3.
func newProfiles(pool *pgxpool.Pool) *inbox.Inbox {
	h := func(ctx context.Context, tx pgx.Tx, msg *handler.Message) error {
		if msg.Version == 3 {
			return handler.Permanent(errors.New("the address " + email + " is refused"))
		}
		return outbox.Write(ctx, tx, posted(msg))
	}
	guarded := handler.Chain(h, dedup.VersionGuard(dedup.GuardConfig{Kind: dedup.OneKind, Optional: true}))
	return get(inbox.New(pool, "profiles", guarded, inbox.Config{Retention: inbox.KeepForever}))
}

// register makes the call of the person's first message.
func register(ctx context.Context, pool *pgxpool.Pool) error {
	msg := profile("handled", 2)
	ctx = handler.WithCause(ctx, &handler.Cause{Consumer: "profiles", Message: msg})
	call := func(context.Context, string) ([]byte, error) { return []byte(personal), nil }
	_, err := get(calls.New(pool, calls.Config{})).Do(ctx, msg, "register", call, calls.Options{KeyTTL: time.Hour})
	return err
}

// seedPerson names the person in records, a version, a call, an event, a dead letter and a response.
// It runs before the relay, because an erasure leaves a pending event unchanged.
func seedPerson(ctx context.Context, pool *pgxpool.Pool) {
	in := newProfiles(pool)
	must(register(ctx, pool))
	expect(ctx, in, profile("handled", 2), handler.Processed)
	expect(ctx, in, profile("discarded", 3), handler.Dead)
	must(stored.Discard(ctx, pool, letterOfPerson(ctx, pool), "ann"))
	personalRequest.send(ctx, newAPI(pool, false))
}

func letterOfPerson(ctx context.Context, pool *pgxpool.Pool) int64 {
	return get(letters.List(ctx, pool, dlq.Filter{Consumer: "profiles"}))[0].ID
}

func erase(ctx context.Context, pool *pgxpool.Pool) repair.Erased {
	erased := get(repair.Store{}.WithCodec(reversed{}).Erase(ctx, pool, repair.Erasure{Keys: []string{person}, Texts: []string{email}, By: "cleo", Apply: true}))
	check(erased.Complete, "the erasure is incomplete: %+v", erased)
	return erased
}

// verifyErasure checks that the data stays erased, and that the blanked rows still prevent a second effect.
func verifyErasure(ctx context.Context, pool *pgxpool.Pool) {
	blanked := erase(ctx, pool).Blanked
	check(len(blanked) == 0, "a second erasure finds %+v", blanked)

	in := newProfiles(pool)
	expect(ctx, in, profile("handled", 2), handler.Duplicate)
	expect(ctx, in, profile("discarded", 3), handler.Duplicate)
	expect(ctx, in, profile("outdated", 1), handler.Superseded)
	check(stored.Reopen(ctx, pool, letterOfPerson(ctx, pool), "ben") != nil, "an erased dead letter can be reopened")

	err := register(ctx, pool)
	check(errors.Is(err, calls.ErrNotKept), "the repeat of an erased call ends with %v", err)
	body := personalRequest.send(ctx, newAPI(pool, true)).Body
	check(body.Len() == 0, "the repeat of an erased request gets the body %q", body)
}
