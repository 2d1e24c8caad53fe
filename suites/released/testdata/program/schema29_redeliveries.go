package main

import (
	"context"

	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
)

func newSeats(pool *pgxpool.Pool) *inbox.Inbox {
	return get(inbox.New(pool, "seats", post(true), inbox.Config{Retention: inbox.KeepForever}))
}

// redelivered returns an SQS message without an id. Only AWS's field tells two of them apart.
func redelivered(awsID string) *handler.Message {
	msg := message("", "seat", good)
	msg.Headers = append(msg.Headers, handler.Header{Name: "sqs-message-id", Value: []byte(awsID), Tag: '+'})
	msg.Origin = handler.Origin{Transport: "sqs", Topic: "seats", Redelivered: true}
	return msg
}

func seedRedeliveries(ctx context.Context, pool *pgxpool.Pool) {
	expect(ctx, newSeats(pool), redelivered("1"), handler.Dead)
}

// verifyRedeliveries checks that the dead letter counts its own message, and no other with the same body.
func verifyRedeliveries(ctx context.Context, pool *pgxpool.Pool) {
	in := newSeats(pool)
	expect(ctx, in, redelivered("1"), handler.Duplicate)
	expect(ctx, in, redelivered("2"), handler.Dead)
}
