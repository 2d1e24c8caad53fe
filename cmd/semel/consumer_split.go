package main

import (
	"context"
	"encoding/base64"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/jackc/pgx/v5"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/semel-go/semel/cmd/semel/internal/kafkaconn"
	"github.com/semel-go/semel/cmd/semel/internal/output"
	"github.com/semel-go/semel/internal/display"
	"github.com/semel-go/semel/internal/operator/actions"
	"github.com/semel-go/semel/internal/tables/buckets"
	"github.com/semel-go/semel/internal/tables/inboxstore"
	"github.com/semel-go/semel/internal/tables/lostcommits"
)

// Several databases can share one Kafka topic. Each message falls into one of a fixed number of buckets, and
// each database handles a range of them, with a consumer group of its own. A split gives a part of a
// database's range to its clone; see docs/guides/databases.md.

const splitNote = `When several databases share a Kafka topic, messages are divided into a fixed number of buckets,
and each database handles a range of buckets. To split a database's range in two:

  1. Stop all consumers that use the database.
  2. Run this command without -clone to check that the database can be split.
  3. Clone the database.
  4. Run this command again with -clone and -yes.

The original database keeps the buckets specified by -keep, and the clone takes over the buckets
after that range. The Kafka consumer group is copied, so that each database has its own group. If
the command fails, run it again before you start any consumers.

The database role must have the application privileges in both databases, even without -yes. See
"semel migrate grants".`

const equalIDsWarning = "both databases continue your sequences at the same number. " +
	"The id of a timer or message that leads to a call must be unique across databases and tenants, or two calls get one idempotency key. " +
	"Put the account into such ids, or restart the clone's sequences: see docs/guides/databases.md#unique-ids"

// splitCommand is semel consumer split with its command line.
type splitCommand struct {
	*invocation
	keep, clone string
	kafka       kafkaconn.Flags
	by          *string
	confirmed   *confirmation
}

func consumerSplit(c *invocation) runFunc {
	c.needsDatabase()
	c.takesConsumer()
	s := &splitCommand{invocation: c, by: c.byFlag(), confirmed: c.confirmFlags("new bucket ranges")}
	c.flags.StringVar(&s.keep, "keep", "", "`range` of buckets that the original database keeps, such as 0-31/64 for the first 32 of 64 buckets")
	c.flags.StringVar(&s.clone, "clone", "", "connection `string` for the clone; put the password in $PGPASSWORD or a password file")
	s.kafka.Declare(c.flags, "the Kafka cluster that hosts the consumer group")
	c.offer("kafka-login", kafkaconn.Logins()...)
	return s.run
}

func (s *splitCommand) run(ctx context.Context) error {
	req, err := s.request()
	if err != nil {
		return err
	}
	cluster, err := s.kafka.Cluster()
	if err != nil {
		return s.usage("%s", err)
	}
	client, err := cluster.NewClient(kgo.ClientID("semel"), kgo.RequestRetries(3), kgo.RetryTimeout(kafkaTimeout/4))
	if err != nil {
		return s.usage("%s", err)
	}
	defer client.Close()

	var plan actions.SplitPlan
	changed := req.Confirmed
	err = s.withSchema(ctx, func(conn *pgx.Conn) error {
		if err := s.checkConsumer(ctx, conn, req.Consumer); err != nil {
			return err
		}
		return s.withClone(ctx, func(clone inboxstore.DB) (err error) {
			plan, err = actions.NewStore(s.schema).Split(ctx, conn, clone, kafkaGroups{kadm.NewClient(client)}, req)
			if errors.Is(err, actions.ErrUnchanged) {
				changed, req.Confirmed = false, true // already split: succeed even without -yes
				return nil
			}
			return err
		})
	})
	if err == nil {
		err = s.print(req, plan, changed)
	}
	if err == nil && !req.Confirmed {
		return errNotConfirmed
	}
	return err
}

// request validates the parsed command line.
func (s *splitCommand) request() (req actions.Split, err error) {
	switch {
	case len(s.args) != 1:
		return req, s.usage("%s needs the name of one consumer: see \"semel consumer list\"", s.path)
	case s.confirmed.yes && s.clone == "":
		return req, s.usage("-yes needs -clone")
	}
	req = actions.Split{Consumer: s.args[0], Confirmed: s.confirmed.yes}
	req.Keep, err = buckets.Parse(s.keep)
	if err != nil {
		return req, s.usage("-keep: %s", err)
	}
	req.By, err = s.operatorName(*s.by)
	return req, err
}

// withClone runs do on a connection to the clone, or on nil without -clone.
func (s *splitCommand) withClone(ctx context.Context, do func(inboxstore.DB) error) error {
	if s.clone == "" {
		return do(nil)
	}
	return s.otherDatabase("clone", s.clone).withSchema(ctx, func(conn *pgx.Conn) error { return do(conn) })
}

// print shows the plan or its result. plan.Whole is the range of buckets before the split, req.Keep the part
// that the database keeps, and plan.Rest the part of the clone.
func (s *splitCommand) print(req actions.Split, plan actions.SplitPlan, changed bool) error {
	if s.confirmed.asJSON {
		return output.JSON(s.stdout, output.Object{
			"consumer": req.Consumer, "changed": changed, "buckets": req.Keep.String(), "clone_buckets": plan.Rest.String(),
			"unsplit_consumers": plan.Unsplit, "notes": []string{equalIDsWarning},
		})
	}
	verb := "would split"
	switch {
	case changed:
		verb = "split"
	case req.Confirmed:
		verb = "nothing to do for"
	}
	fmt.Fprintf(s.stdout, "%s %q: buckets %s in the database, and %s in the clone\n", verb, req.Consumer, req.Keep, plan.Rest)
	for _, group := range plan.Groups {
		group = display.Escape(group)
		fmt.Fprintf(s.stdout, "the groups %s and %s continue where %s stopped\n", req.Keep.Group(group), plan.Rest.Group(group), plan.Whole.Group(group))
	}
	if len(plan.Unsplit) > 0 {
		fmt.Fprintln(s.stdout, "also split these Kafka consumers before you start any process:", display.Escape(strings.Join(plan.Unsplit, ", ")))
	}
	if changed {
		fmt.Fprintln(s.stdout, "before you start the consumers: divide the timers and your own rows, and back up both databases")
	}
	fmt.Fprintln(s.stdout, "warning:", equalIDsWarning)
	return nil
}

// kafkaGroups implements [actions.Groups]. It is the Kafka side of [actions.Store.Split]: it checks the
// consumer group of the whole range, and copies its offsets to the groups of the two new ranges.
type kafkaGroups struct{ admin *kadm.Client }

// copiedSuffixes turn a group's name into the names of the two groups that a split copies. The first holds
// the checkpoints, which are Kafka's copies of the offsets in the database. The second is the group itself.
var copiedSuffixes = [...]string{lostcommits.CheckpointSuffix, ""}

// CheckKnown fails unless Kafka has the group's commits for each topic in offsets. They are missing on the
// wrong cluster, after they have expired, and if the ACLs hide the topic. The new groups would then start
// without offsets, and repeat or skip messages.
func (k kafkaGroups) CheckKnown(ctx context.Context, group string, offsets []actions.Offset) error {
	ctx, cancel := context.WithTimeout(ctx, kafkaTimeout)
	defer cancel()
	commits, err := k.commits(ctx, group)
	if err != nil {
		return err
	}
	ids := make(map[string][]string) // the topic ids in the database, by topic; a recreated topic has several
	for _, o := range offsets {
		ids[o.Topic] = append(ids[o.Topic], o.TopicID)
	}
	for topic, known := range ids {
		if len(commits[topic]) == 0 {
			return fmt.Errorf("the consumer group %q has no offsets of the topic %q: check -kafka, -keep and the ACLs; "+
				"if the consumer no longer uses this group or topic, delete their rows from partition_offsets; "+
				"after a restore, keep them for the recovery", group, topic)
		}
		details, err := k.admin.ListTopics(ctx, topic)
		if err == nil {
			err = details.Error()
		}
		if err != nil {
			return fmt.Errorf("describe the Kafka topic %q: %w", topic, err)
		}
		id := details[topic].ID // zero on brokers without topic ids
		if id != (kadm.TopicID{}) && !slices.Contains(known, base64.RawURLEncoding.EncodeToString(id[:])) {
			return fmt.Errorf("the Kafka topic %q is not the one that the consumer has read: check -kafka", topic)
		}
	}
	return nil
}

// Check fails unless the group from may be copied to the groups in to.
func (k kafkaGroups) Check(ctx context.Context, from string, to []string, offsets []actions.Offset) error {
	ctx, cancel := context.WithTimeout(ctx, kafkaTimeout)
	defer cancel()
	if err := k.checkEmpty(ctx, append([]string{from}, to...)); err != nil {
		return err
	}
	if err := k.checkNotAhead(ctx, from, offsets); err != nil {
		return err
	}
	for _, target := range to {
		for _, suffix := range copiedSuffixes {
			if err := k.checkUnused(ctx, from+suffix, target+suffix); err != nil {
				return err
			}
		}
	}
	return nil
}

// checkEmpty fails if one of the groups has members, which means that a consumer may still run.
func (k kafkaGroups) checkEmpty(ctx context.Context, names []string) error {
	groups, err := k.admin.DescribeGroups(ctx, names...)
	if err != nil {
		return fmt.Errorf("describe the consumer groups %q: %w", names, err)
	}
	// Groups of the newer protocol, KIP-848, have their own request. Older brokers do not know that request,
	// so its error is ignored.
	modern, _ := k.admin.DescribeConsumerGroups(ctx, names...)
	for _, g := range groups.Sorted() {
		switch {
		case g.Err != nil && !errors.Is(g.Err, kerr.GroupIDNotFound):
			return fmt.Errorf("describe the consumer group %q: %w", g.Group, g.Err)
		case len(g.Members)+len(modern[g.Group].Members) > 0:
			return fmt.Errorf("the consumer group %q has members: stop its processes, and wait until their sessions have ended", g.Group)
		}
	}
	return nil
}

// checkNotAhead fails if the group has committed a higher offset in Kafka than the database has stored.
func (k kafkaGroups) checkNotAhead(ctx context.Context, group string, offsets []actions.Offset) error {
	commits, err := k.commits(ctx, group)
	if err != nil {
		return err
	}
	for _, commit := range commits.Sorted() {
		proven := int64(-1)         // the database's offset of this partition, or -1 if it has none
		for _, o := range offsets { // a recreated topic has several rows
			if o.Topic == commit.Topic && o.Number == commit.Partition {
				proven = max(proven, o.Next)
			}
		}
		if proven >= 0 && commit.At > proven {
			return fmt.Errorf("the consumer group %q is at offset %d of %s/%d, but the database at %d: run the consumer and semel recover, then clone again",
				group, commit.At, commit.Topic, commit.Partition, proven)
		}
	}
	return nil
}

// checkUnused fails if the new group has a commit that differs from the old group's. Equal commits are
// allowed, because an interrupted Copy leaves them.
func (k kafkaGroups) checkUnused(ctx context.Context, from, to string) error {
	original, err := k.commits(ctx, from)
	if err != nil {
		return err
	}
	existing, err := k.commits(ctx, to)
	if err != nil {
		return err
	}
	for _, commit := range existing.Sorted() {
		if same, ok := original.Lookup(commit.Topic, commit.Partition); !ok || same.At != commit.At {
			return fmt.Errorf("the consumer group %q has offsets of its own: if no database has handled messages with it, delete it; "+
				"after a restore, keep it for the recovery", to)
		}
	}
	return nil
}

// Copy gives the groups in to the commits and checkpoints of the group from. It may be repeated.
func (k kafkaGroups) Copy(ctx context.Context, from string, to []string) error {
	ctx, cancel := context.WithTimeout(ctx, kafkaTimeout)
	defer cancel()
	for _, suffix := range copiedSuffixes {
		commits, err := k.commits(ctx, from+suffix)
		if err != nil {
			return err
		}
		if len(commits) == 0 {
			continue
		}
		for _, target := range to {
			if err := k.admin.CommitAllOffsets(ctx, target+suffix, commits.Offsets()); err != nil {
				return fmt.Errorf("commit to the consumer group %q: %w", target+suffix, err)
			}
		}
	}
	return nil
}

// commits returns the commits of a group, with their metadata. An unknown group has none.
func (k kafkaGroups) commits(ctx context.Context, group string) (kadm.OffsetResponses, error) {
	commits, err := k.admin.FetchOffsets(ctx, group)
	if err == nil {
		err = commits.Error()
	}
	if err != nil && !errors.Is(err, kerr.GroupIDNotFound) {
		return nil, fmt.Errorf("fetch the offsets of the consumer group %q: %w", group, err)
	}
	return commits, nil
}
