package main

import (
	"context"
	"embed"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/internal/postgres/sqlfiles"
	"github.com/semel-go/semel/internal/testkit/brokertest"
	"github.com/semel-go/semel/schema"
)

//go:embed queries/*.sql
var queryFiles embed.FS

// stream is one broker's half of a soak.
type stream struct {
	target target
	load   load
	broker brokertest.Destination
	pool   *pgxpool.Pool
	sql    sqlfiles.Set

	// distinct counts the sent messages, so it is also the number of the next one.
	distinct atomic.Int64

	// sent counts the messages and their copies.
	sent atomic.Int64

	// resent counts the messages that the broker did not confirm. Their order is undefined.
	resent atomic.Int64
}

// newStream creates a stream's schema and its topic or queue. Call remove
// afterwards, even after an error.
func newStream(ctx context.Context, pool *pgxpool.Pool, p target, poisonIn int) (*stream, error) {
	s := &stream{target: p, load: load{p.Name, poisonIn}, pool: pool, sql: sqlfiles.Load(queryFiles, p.Name)}
	if _, err := schema.Up(ctx, pool, p.Name, 0); err != nil {
		return s, err
	}
	if _, err := pool.Exec(ctx, s.sql("tables")); err != nil {
		return s, fmt.Errorf("create the table of the effects in schema %q: %w", p.Name, err)
	}
	broker, err := createDestination(ctx, p)
	if err != nil {
		return s, fmt.Errorf("prepare %s: %w", p.Broker, err)
	}
	s.broker = broker
	return s, nil
}

func createDestination(ctx context.Context, p target) (brokertest.Destination, error) {
	if p.Broker == onKafka {
		return brokertest.SharedTopic(p.Name).Create(ctx, brokertest.TopicConfig{Partitions: 4})
	}
	return brokertest.SharedQueue(p.Name).Create(brokertest.QueueConfig{})
}

func (s *stream) remove(ctx context.Context) error {
	if s.broker != nil {
		if err := s.broker.Remove(ctx); err != nil {
			return err
		}
	}
	if _, err := s.pool.Exec(ctx, `DROP SCHEMA IF EXISTS `+pgx.Identifier{s.target.Name}.Sanitize()+` CASCADE`); err != nil {
		return fmt.Errorf("drop schema %q: %w", s.target.Name, err)
	}
	return nil
}

// batches is the number of batches per second. The producer does not catch up
// after a slow publish, so the rate is a maximum.
const batches = 20

// produce sends rate messages a second until ctx ends.
func (s *stream) produce(ctx context.Context, rate int) error {
	tick := time.NewTicker(time.Second / batches)
	defer tick.Stop()
	for i := 0; ; i++ {
		select {
		case <-tick.C:
		case <-ctx.Done():
			return nil
		}
		// Always finish a batch, so that the count of sent messages is exact.
		err := s.send(context.WithoutCancel(ctx), rate*(i%batches+1)/batches-rate*(i%batches)/batches)
		if err != nil {
			return err
		}
	}
}

const publishTimeout = time.Minute

// send sends the next n messages, and the copies that are due with them.
func (s *stream) send(ctx context.Context, n int) error {
	ctx, cancel := context.WithTimeout(ctx, publishTimeout)
	defer cancel()
	first := int(s.distinct.Load())
	var messages []*handler.Message
	for i := first; i < first+n; i++ {
		messages = append(messages, s.load.message(i))
		if of, ok := s.load.copied(i); ok {
			messages = append(messages, s.load.message(of))
		}
	}
	for left := messages; len(left) > 0; {
		var again []*handler.Message
		var last error
		for i, err := range s.broker.Publish(ctx, left) {
			if err != nil {
				again, last = append(again, left[i]), err
			}
		}
		if last != nil && (handler.IsPermanent(last) || ctx.Err() != nil) {
			return fmt.Errorf("send to %s: %w", s.target.Broker, last)
		}
		s.resent.Add(int64(len(again)))
		left = again
	}
	s.distinct.Add(int64(n))
	s.sent.Add(int64(len(messages)))
	return nil
}

// progress is how many messages have had their effect or are dead, and how many
// wait at the broker.
func (s *stream) progress(ctx context.Context) (settled, lag int64, err error) {
	if err := s.pool.QueryRow(ctx, s.sql("settled")).Scan(&settled); err != nil {
		return 0, 0, fmt.Errorf("count settled messages of %s: %w", s.target.Broker, err)
	}
	waiting, err := s.broker.Waiting(ctx)
	return settled, int64(waiting), err
}
