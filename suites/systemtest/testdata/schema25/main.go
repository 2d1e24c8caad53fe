// This program is a Kafka consumer of release schema25. The tests build it in the tree of that release.
//
// Its arguments are the database's URL, the schema, the consumer, the brokers, the group and the
// topic. Its handlers wait until the standard input ends. An interrupt shuts it down.
// The variable ORDERING may hold the number of another ordering than Strict.
package main

import (
	"context"
	"io"
	"log"
	"os"
	"os/signal"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kversion"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/transports/kafka"
)

func main() {
	url, schema, consumer, brokers, group, topic := os.Args[1], os.Args[2], os.Args[3], os.Args[4], os.Args[5], os.Args[6]
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt)
	defer stop()
	pool, err := pgxpool.New(ctx, url)
	check(err)
	ordering := inbox.Strict
	if n, err := strconv.Atoi(os.Getenv("ORDERING")); err == nil {
		ordering = inbox.Ordering(n)
	}
	awaitRelease := sync.OnceFunc(func() { _, _ = io.Copy(io.Discard, os.Stdin) })
	in, err := inbox.New(pool, consumer, func(ctx context.Context, tx pgx.Tx, msg *handler.Message) error {
		awaitRelease()
		_, err := tx.Exec(ctx, `INSERT INTO `+pgx.Identifier{schema, "effects"}.Sanitize()+` (name, key, version) VALUES ($1, $2, 0)`, msg.ID, string(msg.Key))
		return err
	}, inbox.Config{Schema: schema, Ordering: ordering, Workers: 1})
	check(err)
	check(in.Run(ctx, kafka.NewSource(kafka.SourceConfig{Group: group, Topics: []string{topic}, WindowRecords: 2},
		kgo.SeedBrokers(strings.Split(brokers, ",")...), kgo.HeartbeatInterval(200*time.Millisecond), kgo.MaxVersions(kversion.V3_9_0()))))
}

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}
