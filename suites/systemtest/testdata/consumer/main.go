// This program is a Kafka consumer. The tests build it against the last release.
//
// Its arguments are the database's URL, the schema, the consumer, the brokers, the group, the
// topic and the name of the ordering.
package main

import (
	"context"
	"log"
	"os"
	"strings"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/transports/kafka"
)

var orderings = map[string]inbox.Ordering{
	inbox.BestEffort.String(): inbox.BestEffort,
	inbox.Strict.String():     inbox.Strict,
	inbox.ViaInbox.String():   inbox.ViaInbox,
}

func main() {
	url, schema, consumer, brokers, group, topic := os.Args[1], os.Args[2], os.Args[3], os.Args[4], os.Args[5], os.Args[6]
	ctx := context.Background()
	pool, err := pgxpool.New(ctx, url)
	check(err)
	ordering, ok := orderings[os.Args[7]]
	if !ok {
		log.Fatalf("unknown ordering %q", os.Args[7])
	}
	in, err := inbox.New(pool, consumer, func(ctx context.Context, tx pgx.Tx, msg *handler.Message) error {
		_, err := tx.Exec(ctx, `INSERT INTO `+pgx.Identifier{schema, "effects"}.Sanitize()+` (name, key, version) VALUES ($1, $2, 0)`, msg.ID, string(msg.Key))
		return err
	}, inbox.Config{Schema: schema, Ordering: ordering, Workers: 1})
	check(err)
	check(in.Run(ctx, kafka.NewSource(kafka.SourceConfig{Group: group, Topics: []string{topic}},
		kgo.SeedBrokers(strings.Split(brokers, ",")...), kgo.HeartbeatInterval(200*time.Millisecond))))
}

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}
