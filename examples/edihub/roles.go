package main

import (
	"context"
	"net/http"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/semel-go/semel"
	"github.com/semel-go/semel/breaker"
	"github.com/semel-go/semel/examples/as2"
	"github.com/semel-go/semel/examples/internal/example"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/outbox"
	"github.com/semel-go/semel/transports/kafka"
)

// The consumers of the topic, also the names of their processes.
const (
	transforming = "transform"
	archiving    = "archive"
)

// Names of the kill points.
const (
	storedPoint    = "stored"    // the interchange is in the claim-check store but has no row
	answerPoint    = "answer"    // committed, but the MDN is not sent
	confirmedPoint = "confirmed" // events are on the topic but not marked as published
	redeemedPoint  = "redeemed"  // the transform's transaction is open
	copiedPoint    = "copied"    // the copy is in the archive but has no row
)

const (
	workers = 4

	// lease is the delay before another relay takes over from a killed one. The
	// default is a minute.
	lease = 4 * time.Second

	// resendWindow is how long a partner can resend a message and get its MDN.
	resendWindow = 90 * 24 * time.Hour
)

// childConfig configures a child process.
type childConfig struct {
	example.Services
	Claims    string // the folder of the claim-check store
	Archive   string // the folder of the archive
	KillPoint string // name of the kill point; empty for none
	// Nth says at which visit of KillPoint the process is killed.
	Nth int64
}

// killPoint returns the named kill point. It triggers only if this process is
// configured for it.
func (c *childConfig) killPoint(name string) *killPoint {
	if c.KillPoint != name {
		return newKillPoint(name, 0)
	}
	return newKillPoint(name, c.Nth)
}

// claimsIn returns the claim-check store, accessed through store.
func (c *childConfig) claimsIn(store outbox.ArchiveStore) claims {
	return claims{store, fileURL(c.Claims)}
}

// serve is the hub. Any number of its processes share the work.
func serve(ctx context.Context, c childConfig) error {
	pool, err := c.Pool(ctx, 3*workers)
	if err != nil {
		return err
	}
	defer pool.Close()
	notifier := outbox.NewNotifier(pool, c.Schema)
	claimStore := killStore{outbox.DirectoryArchive(c.Claims), c.killPoint(storedPoint), nil}
	h := &hub{
		pool: pool, claims: c.claimsIn(claimStore), logger: c.Logger(),
		responder: as2.Responder{ReportingUA: "edihub.example; Semel edihub", Domain: "edihub.example"},
	}
	j := journal{events: outbox.NewWriter(c.Schema).AfterCommit(notifier.Wake), responder: h.responder}
	mux, server := http.NewServeMux(), example.AnnouncedServer("/as2")
	service, err := semel.New(pool, semel.Config{
		Consumers: []semel.Consumer{{
			Name: edihub, Handler: handler.JSON(j.accept), Config: inbox.Config{Schema: c.Schema, Workers: workers, Retention: resendWindow},
		}},
		Servers: []*http.Server{server}, ShutdownTimeout: 5 * time.Second, Logger: c.Logger(),
	})
	if err != nil {
		return err
	}
	h.inbox, server.Handler = service.Inbox(edihub), mux
	mux.Handle("POST /as2", beforeMDN(h, c.killPoint(answerPoint)))
	return service.Run(ctx, notifier.Run)
}

// relay publishes the outbox.
func relay(ctx context.Context, c childConfig) error {
	pool, err := c.Pool(ctx, 5)
	if err != nil {
		return err
	}
	defer pool.Close()
	publisher, err := kafka.OpenPublisher(kgo.SeedBrokers(c.Brokers...))
	if err != nil {
		return err
	}
	defer func() { _ = publisher.Close() }()
	killing := killPublisher{publisher.To(c.Topic), c.killPoint(confirmedPoint)}
	relay, err := outbox.NewRelay(pool, killing, outbox.RelayConfig{
		Schema: c.Schema, Name: c.Name, AttemptTimeout: lease / 4, Lease: lease, Logger: c.Logger(),
	})
	if err != nil {
		return err
	}
	return relay.Run(ctx)
}

// transform is the consumer that makes canonical JSON.
func transform(ctx context.Context, c childConfig) error {
	claimStore := guard("claim checks", killStore{outbox.DirectoryArchive(c.Claims), nil, c.killPoint(redeemedPoint)})
	return consume(ctx, c, transformer{c.claimsIn(claimStore)}.handle, inbox.Config{
		Gates: []*breaker.Breaker{claimStore.breaker}, DeadLetterOwner: "edi-desk",
	})
}

// archiveCopies is the consumer that keeps a copy.
func archiveCopies(ctx context.Context, c childConfig) error {
	claimStore := guard("claim checks", outbox.DirectoryArchive(c.Claims))
	copies := guard("archive", killStore{outbox.DirectoryArchive(c.Archive), c.killPoint(copiedPoint), nil})
	a := archive{claims: c.claimsIn(claimStore), store: copies}
	return consume(ctx, c, handler.Prepared(a.copy, a.record), inbox.Config{
		Gates: []*breaker.Breaker{claimStore.breaker, copies.breaker}, DeadLetterOwner: "edi-desk",
	})
}

// consume runs the consumer that has the name of this process.
func consume(ctx context.Context, c childConfig, h handler.Func, config inbox.Config) error {
	pool, err := c.Pool(ctx, workers+2)
	if err != nil {
		return err
	}
	defer pool.Close()
	config.Schema, config.DrainTimeout, config.Logger = c.Schema, 2*time.Second, c.Logger()
	config.Ordering = inbox.Strict // without a service, a Kafka source has no default
	in, err := inbox.New(pool, c.Name, handler.Mux(map[string]handler.Func{receivedEvent: h}, nil), config)
	if err != nil {
		return err
	}
	return in.Run(ctx, kafka.NewSource(
		kafka.SourceConfig{Group: c.Group(c.Name), Topics: []string{c.Topic}, DrainTimeout: time.Second, Logger: c.Logger()},
		kgo.SeedBrokers(c.Brokers...),
		// With a static instance ID, a restarted process gets its partitions
		// back without waiting for the session timeout.
		kgo.InstanceID(c.Name),
		kgo.HeartbeatInterval(500*time.Millisecond),
		kgo.FetchMaxWait(250*time.Millisecond),
	))
}
