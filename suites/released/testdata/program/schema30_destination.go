package main

import (
	"context"
	"strings"

	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/internal/brokers/relayhint"
	"github.com/semel-go/semel/internal/tables/destinations"
	"github.com/semel-go/semel/outbox"
)

// The outbox is moving between these topics.
const (
	formerTopic = "accounts"
	nextTopic   = "accounts.v2"
)

// relayTopic is the destination of each relay of [newRelay].
var relayTopic = formerTopic

// describedPublisher names its destination, as Semel's own publishers do.
type describedPublisher struct {
	publisher
	relayhint.Description
}

func toTopic(topic string, publish publisher) handler.Publisher {
	return describedPublisher{publish, relayhint.Describe(relayhint.KnownDestination{
		Name:  relayhint.Destination{System: relayhint.Kafka, Addresses: []string{"kafka.example:9092"}, Target: topic},
		Place: func(*handler.Message) string { return topic },
	})}
}

// seedMove leaves a move in progress. The relay of [seedOutbox] has recorded the former topic.
func seedMove(ctx context.Context, _ *pgxpool.Pool) {
	command(ctx, 0, "outbox", "move", "kafka", nextTopic, "-yes", "-by", "ann")
}

func listDestination(ctx context.Context, pool *pgxpool.Pool) {
	show("destination", get(destinations.NewStore("").Read(ctx, pool)))
}

// verifyMove finishes the move. [verifyEvents] then publishes the pending events to the next topic.
func verifyMove(ctx context.Context, pool *pgxpool.Pool) {
	expectRefusal(ctx, pool, "audit", formerTopic)
	command(ctx, 0, "outbox", "move", "-finish", "-yes", "-by", "ben")
	expectRefusal(ctx, pool, formerTopic, nextTopic)
	relayTopic = nextTopic
}

// expectRefusal checks that a relay to topic does not start, and that its error names the recorded topic.
func expectRefusal(ctx context.Context, pool *pgxpool.Pool, topic, recorded string) {
	publish := toTopic(topic, func(*handler.Message) error {
		check(false, "a relay publishes to %s, although the outbox has recorded %s", topic, recorded)
		return nil
	})
	err := get(outbox.NewRelay(pool, publish, outbox.RelayConfig{Retention: outbox.KeepForever, Name: "refused"})).Run(ctx)
	check(err != nil && strings.Contains(err.Error(), `"kafka `+recorded+`"`), "a relay to %s ends with the error %v", topic, err)
}
