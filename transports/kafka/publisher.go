package kafka

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"unique"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/internal/brokers/relayhint"
	"github.com/semel-go/semel/internal/msgrow"
)

var _ handler.OrderedPublisher = (*Publisher)(nil)

// maxTopicBytes is Kafka's limit for the name of a topic.
const maxTopicBytes = 249

// Errors of [Publisher.Publish]. All are [handler.Permanent].
var (
	// ErrNoTopic is returned when neither the publisher nor the client names a
	// topic.
	ErrNoTopic = errors.New("no topic: name one with Publisher.To, Publisher.Route or kgo.DefaultProduceTopic")

	// ErrUnsafeClient is returned when the client's options allow a confirmed
	// record to be lost or written twice.
	ErrUnsafeClient = errors.New("the client is not safe: build it without kgo.DisableIdempotentWrite and with kgo.AllISRAcks, as is the default")

	// ErrNoMessage is returned for a nil message.
	ErrNoMessage = errors.New("message is nil")
)

// ErrBehindFailed is returned for a message that was not sent because an
// earlier message in the call failed. Both have the same key. The
// error is not permanent.
var ErrBehindFailed = errors.New("an earlier message with the same key failed")

// Publisher publishes messages to Kafka. Create one with [OpenPublisher], or with [NewPublisher]
// for a client of your own. It is safe for concurrent use.
//
// Each record has the message's key, its payload as the value (nil is a
// tombstone), and the headers from [handler.Message.WriteHeaders].
type Publisher struct {
	described

	seeds []string
	route func(*handler.Message) string

	// clients is shared with the results of To and Route.
	clients clients
}

// clients supplies the client for a call of Publish. It is a [borrowedClient] or an [ownedClient].
type clients interface {
	producerFor(ctx context.Context) (*producer, error)
	close()
}

// borrowedClient is the client of [NewPublisher], which the user closes.
type borrowedClient struct{ producer *producer }

func (b borrowedClient) producerFor(context.Context) (*producer, error) { return b.producer, nil }

func (borrowedClient) close() {}

// described tells a relay the publisher's destination.
type described = relayhint.Description

// NewPublisher returns a publisher that uses an existing client. Use it if other code shares the
// client, which you must then close yourself. Otherwise use [OpenPublisher].
//
// The publisher sends to the client's kgo.DefaultProduceTopic. Use [Publisher.To] or
// [Publisher.Route] for other topics. The client must write idempotently with the acknowledgement
// of all in-sync replicas, as it does by default. For a relay, build it with [WithinAttempt] too.
// The publisher calls the client's kgo.ProducerBatchMaxBytesFn for each record, and concurrently.
//
// While the client's user may write to no topic, a relay's events wait as in an outage. They are
// published once you grant the ACL. But if other code produces with the same client before that,
// the client remembers the refusal. The log then asks for a restart.
func NewPublisher(client *kgo.Client) *Publisher {
	return newPublisher(client, borrowedClient{newProducer(client)})
}

// newPublisher reads the seeds and the default topic from the options of model.
func newPublisher(model *kgo.Client, clients clients) *Publisher {
	topic, _ := model.OptValue(kgo.DefaultProduceTopic).(string)
	return (&Publisher{seeds: seedBrokers(model), clients: clients}).To(topic)
}

// To returns a publisher to topic, which shares the client of p.
func (p *Publisher) To(topic string) *Publisher {
	return p.routed(topic, func(*handler.Message) string { return topic })
}

// Route returns a publisher to the topic that route names for each message. It shares the
// client of p. route must be safe for concurrent use and must not change the message.
func (p *Publisher) Route(route func(*handler.Message) string) *Publisher {
	return p.routed(relayhint.TargetOf(route), route)
}

// routed returns a copy of p with another route. target names it for a relay, or is empty.
func (p *Publisher) routed(target string, route func(*handler.Message) string) *Publisher {
	routed := *p
	routed.route = route
	routed.described = relayhint.Describe(relayhint.KnownDestination{
		Name:  relayhint.Destination{System: relayhint.Kafka, Addresses: p.seeds, Target: target},
		Place: func(msg *handler.Message) string { return fmt.Sprintf("topic %q", route(msg)) },

		Invalid: checkSeeds(p.seeds),
	})
	return &routed
}

// KeepsOrder implements [handler.OrderedPublisher].
func (p *Publisher) KeepsOrder() bool { return true }

// Close closes the client of a publisher from [OpenPublisher], without waiting for unconfirmed records.
// That also ends all other results of To and Route that share the client. Their pending and later calls
// of Publish fail with kgo.ErrClientClosed, which a relay treats as an outage.
//
// For a publisher from [NewPublisher], Close does nothing. It may be called several times, and always
// returns nil.
func (p *Publisher) Close() error {
	p.clients.close()
	return nil
}

// Publish sends msgs and waits for the brokers' confirmations until ctx ends.
// Messages with the same key are written in the order of msgs. If one fails, the later
// ones fail with [ErrBehindFailed]. So each change of a key's topic takes a round trip.
//
// Keep kgo.ProducerBatchMaxBytes within max.message.bytes of each topic. If a topic
// refuses a batch, a message can overtake an earlier one of its key at that moment.
// For the next 10 minutes, each message of that topic waits for the confirmation of
// its key's previous one.
//
// A message can also overtake if another record of its partition expires while Publish
// passes msgs to the client. That takes only a moment, unless the client's buffer is
// full. To rule out both cases, pass one message of each key per call.
//
// A message that is too large or that the brokers refuse has a permanent error.
// If its topic is missing or forbidden, the error is an ordinary one, so a
// relay retries the message until its MaxAge. Every other error satisfies
// [handler.IsUnavailable]: the brokers are unavailable, they refuse the client's
// login or compression, or the client may write to no topic yet. If the topic was
// recreated, the next attempt uses the new one. Once a partition without a leader has failed a
// message, its further ones fail at once, so that they delay no others.
//
// If ctx ends first, the message may still be written, for example after the
// delay of a quota. A retry with the same id, key, type and payload then waits
// for that record's confirmation, and writes no duplicate. If the publisher has sent
// another record of the key since, the retry is written again, so that it comes last.
func (p *Publisher) Publish(ctx context.Context, msgs []*handler.Message) []error {
	producer, err := p.clients.producerFor(ctx)
	if err != nil {
		return slices.Repeat([]error{handler.BrokerDown(fmt.Errorf("publish to Kafka: %w", err))}, len(msgs))
	}
	topics := make([]string, len(msgs))
	for i, msg := range msgs {
		if msg != nil {
			topics[i] = unique.Make(p.route(msg)).Value() // a shared copy, because the client and the producer remember topics
		}
	}
	if isOneTopic(topics) {
		return producer.publish(ctx, msgs, topics)
	}
	return producer.publishApart(ctx, msgs, topics)
}

// producer is a client, with the state that all calls on that client share.
type producer struct {
	client *kgo.Client
	unsafe bool // see isUnsafe
	limits sizeLimits

	locks       *topicLocks            // lets a call send one record alone
	lateAnswers *relayhint.Unconfirmed // the records that were unanswered when their call ended
	producerID  *producerID            // obtains the client's id before the first record
	refusals    *refusals              // the topics that have recently refused a batch
	leaders     *leaders               // the partitions that have no leader
	diagnosis   *lastDiagnosis         // the likely cause of an outage
}

func newProducer(client *kgo.Client) *producer {
	return &producer{
		client: client, unsafe: isUnsafe(client), limits: sizeLimitsOf(client),
		locks: &topicLocks{}, lateAnswers: &relayhint.Unconfirmed{}, producerID: &producerID{client: client}, refusals: &refusals{},
		leaders: &leaders{client: client, byTopic: map[string]topicLeaders{}}, diagnosis: &lastDiagnosis{client: client},
	}
}

// isUnsafe reports whether the client is not idempotent, or does not wait for all in-sync replicas.
func isUnsafe(client *kgo.Client) bool {
	return client.OptValue(kgo.DisableIdempotentWrite) == true || client.OptValue(kgo.RequiredAcks) != kgo.AllISRAcks()
}

// publish sends each of msgs to the topic at the same index, and returns the error of each.
func (p *producer) publish(ctx context.Context, msgs []*handler.Message, topics []string) []error {
	c := &publishing{producer: p, msgs: msgs, topics: topics, errs: make([]error, len(msgs)), failed: make(map[string]bool)}
	c.earlier = make([]*relayhint.Sent, len(msgs))
	for i, msg := range msgs {
		if msg != nil {
			c.earlier[i] = p.lateAnswers.Find(msg, topics[i])
		}
	}

	p.leaders.refresh(ctx, topics)

	// A retry waits for the answer to the record of its earlier call. That record's partition may be
	// unavailable, so the messages of all other keys are sent first.
	free, waiting := c.splitByEarlier()
	c.send(ctx, free)
	for _, i := range waiting {
		c.earlier[i].Await(ctx)
	}
	c.send(ctx, waiting)

	if len(c.recreated) > 0 { // the client caches a topic's id until it is purged
		p.client.PurgeTopicsFromProducing(c.recreated...)
	}
	for i, err := range c.errs {
		if err != nil && handler.IsBrokerDown(err) {
			p.leaders.doubt(topics[i]) // later calls then check which partitions of this topic lack a leader
			c.errs[i] = p.diagnosis.explain(err, topics[i])
		}
	}
	return c.errs
}

// publishing is one call of Publish, or one group of [producer.publishApart].
type publishing struct {
	*producer
	msgs []*handler.Message

	// These slices have one element for each of msgs. An element of earlier is nil, unless the message is a
	// retry whose record was still unanswered when the earlier call ended.
	topics  []string
	errs    []error
	earlier []*relayhint.Sent

	// noProducerID is the reason why this call can send nothing, or nil.
	noProducerID error

	// failed holds the keys whose later messages must not be sent.
	failed map[string]bool

	// recreated lists the topics whose cached id the broker no longer knows.
	recreated []string
}

// answer is the client's result for the message at index i.
type answer struct {
	i      int
	record *kgo.Record
	err    error
}

// splitByEarlier divides the indexes of the messages. If a message has a record in c.earlier, all messages
// of its key are in waiting. The others are in free.
func (c *publishing) splitByEarlier() (free, waiting []int) {
	waits := map[string]bool{}
	for i, r := range c.earlier {
		if r != nil {
			waits[c.keyAt(i)] = true
		}
	}
	for i, msg := range c.msgs {
		if msg != nil && waits[c.keyAt(i)] {
			waiting = append(waiting, i)
		} else {
			free = append(free, i)
		}
	}
	return free, waiting
}

func (c *publishing) keyAt(i int) string { return string(c.msgs[i].Key) }

// send publishes the messages at these indexes. If a broker refuses a batch, send repeats each of its
// messages alone, under the topic's exclusive lock, so that only the bad record fails.
func (c *publishing) send(ctx context.Context, indexes []int) {
	for len(indexes) > 0 {
		now, later := c.splitByPredecessors(indexes)
		rest, retryAlone := c.round(ctx, now, shared)
		for _, i := range retryAlone {
			c.round(ctx, []int{i}, exclusive)
		}
		indexes = slices.Concat(rest, later)
		slices.Sort(indexes)
	}
}

// splitByPredecessors divides indexes into the messages to send now, and those that must first wait for the
// confirmation of their key's previous message. The client keeps the order only within a partition, and not
// while the topic refuses batches. So a message waits if its key changes the topic, or after such a refusal.
func (c *publishing) splitByPredecessors(indexes []int) (now, later []int) {
	if isOneTopic(c.topics) && !c.refusals.isRecent(c.topics[0]) {
		return indexes, nil
	}
	topicOf, waits := map[string]string{}, map[string]bool{}
	for _, i := range indexes {
		if c.msgs[i] == nil || len(c.msgs[i].Key) == 0 {
			now = append(now, i)
			continue
		}
		key, topic := c.keyAt(i), c.topics[i]
		previous, hasPrevious := topicOf[key]
		if waits[key] || hasPrevious && (previous != topic || c.refusals.isRecent(topic)) {
			waits[key], later = true, append(later, i)
		} else {
			topicOf[key], now = topic, append(now, i)
		}
	}
	return now, later
}

// round sends the messages at indexes, and waits for their answers. It stops after a message that may be
// too large, so that later messages cannot overtake it. The result rest lists those later messages.
//
// Brokers refuse a whole batch for one bad record. retryAlone lists the messages of such batches.
func (c *publishing) round(ctx context.Context, indexes []int, mode lockMode) (rest, retryAlone []int) {
	topics := make([]string, len(indexes))
	for n, i := range indexes {
		topics[n] = c.topics[i]
	}
	defer c.locks.lock(ctx, topics, mode)()
	answers := make(chan answer, len(indexes)) // room for all, so that a late answer never blocks the client
	sent := 0
	for risky := false; len(indexes) > 0 && !risky; indexes = indexes[1:] {
		i := indexes[0]
		r := c.prepare(ctx, i)
		if r == nil {
			continue
		}
		c.errs[i] = errUnanswered
		sent++
		risky = !c.limits.admit(r) // admit reports whether the record is certainly small enough
		// If earlier calls have left unanswered records of this key, this record now follows them. Their retries
		// must then be written again, so that they come last.
		c.lateAnswers.ForgetKey(c.msgs[i], r.Topic)
		c.client.Produce(ctx, r, func(r *kgo.Record, err error) { answers <- answer{i, r, err} })
	}
	return indexes, c.collect(ctx, answers, sent, mode)
}

// prepare returns the record to send for the message at index i. It returns nil if the message has failed,
// or if the broker has confirmed the record of an earlier call. c.errs[i] then holds the result.
func (c *publishing) prepare(ctx context.Context, i int) *kgo.Record {
	msg := c.msgs[i]
	r, err := c.record(msg, c.topics[i])
	switch {
	case err != nil:
	case len(r.Key) > 0 && c.failed[string(r.Key)]:
		err = publishError(msg, ErrBehindFailed)
	case c.lateAnswers.TakeConfirmation(c.earlier[i]):
		return nil
	case ctx.Err() != nil: // with an ended context, the client would fail other callers' records too
		err = publishError(msg, context.Cause(ctx))
	case c.leaders.lacks(r):
		err = publishError(msg, fmt.Errorf("%w: %w", relayhint.ErrPartial, kerr.LeaderNotAvailable))
	case !c.hasProducerID(ctx):
		err = handler.BrokerDown(fmt.Errorf("publish message %.255q to Kafka: %w", msg.ID, c.noProducerID))
	default:
		return r
	}
	c.fail(i, err)
	return nil
}

// hasProducerID reports whether the client can send. After a failure, the call does not ask again.
func (c *publishing) hasProducerID(ctx context.Context) bool {
	if c.noProducerID == nil {
		c.noProducerID = c.producerID.obtain(ctx)
	}
	return c.noProducerID == nil
}

// collect waits for the answers to the sent records, or for the end of ctx.
func (c *publishing) collect(ctx context.Context, answers <-chan answer, sent int, mode lockMode) (retryAlone []int) {
	for range sent {
		select {
		case got := <-answers:
			c.errs[got.i] = publishError(c.msgs[got.i], explainTopic(got.record.Topic, got.err))
			// The refusal of an oversized record is not noted. round sends such a record last, so no message
			// can have overtaken it.
			if isBatchError(got.err) && c.limits.admit(got.record) {
				c.refusals.note(got.record.Topic)
			}
			if mode == shared && isBatchError(got.err) {
				retryAlone = append(retryAlone, got.i)
				continue
			}
			if errors.Is(got.err, kerr.UnknownTopicID) {
				c.recreated = append(c.recreated, got.record.Topic)
			}
			if got.err != nil {
				c.fail(got.i, c.errs[got.i])
			}
		case <-ctx.Done():
			c.abandon(ctx, answers)
			return retryAlone // The retry fails these messages at once, because ctx has ended.
		}
	}
	slices.Sort(retryAlone)
	return retryAlone
}

// abandon fails the unanswered messages, and keeps their answers for a retry.
func (c *publishing) abandon(ctx context.Context, answers <-chan answer) {
	unanswered := map[int]*relayhint.Sent{}
	for i, err := range c.errs {
		if err == errUnanswered { //nolint:errorlint // never wrapped
			c.errs[i] = publishError(c.msgs[i], context.Cause(ctx))
			unanswered[i] = c.lateAnswers.Add(c.msgs[i], c.topics[i])
		}
	}
	messages := c.lateAnswers
	go func() { // The client answers every record, at the latest when it is closed.
		for range len(unanswered) {
			got := <-answers
			messages.Answer(unanswered[got.i], got.err)
		}
	}()
}

// fail records the error of the message at index i, and stops the later messages of its key.
func (c *publishing) fail(i int, err error) {
	c.errs[i] = err
	if c.msgs[i] != nil {
		c.failed[c.keyAt(i)] = true
	}
}

// errUnanswered marks a message whose confirmation is pending.
var errUnanswered = errors.New("unanswered")

func (p *producer) record(msg *handler.Message, topic string) (*kgo.Record, error) {
	if msg == nil {
		return nil, handler.Permanent(fmt.Errorf("publish to Kafka: %w", ErrNoMessage))
	}
	var err error
	switch {
	case p.unsafe:
		err = ErrUnsafeClient
	case topic == "":
		err = ErrNoTopic
	case len(topic) > maxTopicBytes: // the client's own error has no type, and would pass for an outage
		err = fmt.Errorf("the topic's name has %d bytes, at most %d are allowed: %w", len(topic), maxTopicBytes, kerr.InvalidTopicException)
	}
	if err != nil {
		return nil, handler.Permanent(fmt.Errorf("publish message %.255q to Kafka: %w", msg.ID, err))
	}
	msg = new(msgrow.Copy(msg)) // the client may send the record after Publish has returned
	r := &kgo.Record{Topic: topic, Value: msg.Payload}
	if len(msg.Key) > 0 { // an empty key would put all such messages into one partition
		r.Key = msg.Key
	}
	headers := msg.WriteHeaders()
	r.Headers = make([]kgo.RecordHeader, len(headers))
	for i, h := range headers {
		r.Headers[i] = kgo.RecordHeader{Key: h.Name, Value: h.Value}
	}
	return r, nil
}

// publishError wraps and classifies the client's error for msg.
func publishError(msg *handler.Message, err error) error {
	if err == nil {
		return nil
	}
	err = fmt.Errorf("publish message %.255q to Kafka: %w", msg.ID, err)
	if isPermanent(err) {
		return handler.Permanent(err)
	}
	// An operator can create the topic or grant the right. Brokers report a missing
	// topic as forbidden until its ACL exists.
	if errors.Is(err, kerr.UnknownTopicOrPartition) || errors.Is(err, kerr.TopicAuthorizationFailed) {
		return err
	}
	// A refusal is a broker's answer that the client does not retry. Unless it is about the client itself, this
	// record may have caused it, and the same holds for CorruptMessage. So these errors are not marked as
	// BrokerDown, with which a relay would retry the event without limit.
	if isRefusal(err) && !isClientError(err) || errors.Is(err, kerr.CorruptMessage) {
		return handler.Unavailable(err)
	}
	// A partition without a leader is an outage, even while other partitions
	// work.
	return handler.BrokerDown(err)
}

// explainTopic adds the topic and the likely cause to an error about that topic. Kafka's own
// text names neither, and reads like a fault of the broker.
func explainTopic(topic string, err error) error {
	switch {
	case errors.Is(err, kerr.UnknownTopicOrPartition):
		return fmt.Errorf("topic %.255q may be mistyped or not created: %w", topic, err)
	case errors.Is(err, kerr.TopicAuthorizationFailed):
		return fmt.Errorf("topic %.255q may be mistyped or lack an ACL: %w", topic, err)
	}
	return err
}

// isBatchError reports whether another record in the batch may have caused err.
func isBatchError(err error) bool {
	return isOneOf(err, kerr.MessageTooLarge, kerr.RecordListTooLarge, kerr.InvalidRecord, kerr.InvalidTimestamp)
}

// isClientError reports whether err is about the client's rights, login or compression.
// Event Hubs refuses a compression as an unsupported message format.
func isClientError(err error) bool {
	return isOneOf(err, kerr.ClusterAuthorizationFailed, kerr.TransactionalIDAuthorizationFailed,
		kerr.SaslAuthenticationFailed, kerr.UnsupportedSaslMechanism, kerr.IllegalSaslState,
		kerr.UnsupportedCompressionType, kerr.UnsupportedForMessageFormat)
}

// isPermanent reports whether err is about the message itself. A missing right is not permanent, because an
// operator can grant it. An unknown topic id is not permanent either: the topic was recreated, and the next
// attempt goes to the new one.
func isPermanent(err error) bool {
	return isBatchError(err) || isOneOf(err, kerr.PolicyViolation, kerr.InvalidTopicException)
}

func isOneOf(err error, targets ...error) bool {
	return slices.ContainsFunc(targets, func(target error) bool { return errors.Is(err, target) })
}
