// Package kafka consumes messages from Apache Kafka as a member of a consumer
// group, and publishes messages to it.
//
//	source := kafka.NewSource(kafka.SourceConfig{Group: "shipping", Topics: []string{"payments"}},
//		kgo.SeedBrokers("localhost:9092"))
//	consumer := semel.Consumer{Name: "shipping", Source: source, Handler: ship}
//
//	publisher, err := kafka.OpenPublisher(kgo.SeedBrokers("localhost:9092"))
//	relay := semel.Relay{Publisher: publisher.Route(outbox.AggregateType)}
//
// Here, in is an inbox.Inbox. Source and publisher own their clients, and a semel.Service
// closes both. Package semel shows a whole service. A record's id is its message-id header,
// or one of the alternatives in [handler.Message.ReadHeaders].
//
// # Guarantees of the source
//
// A record is settled when the inbox has committed its outcome.
// For each partition, the source commits the lowest unsettled offset. If all
// fetched records are settled, it commits the highest offset plus one. A commit
// therefore never passes an unsettled record, and offset gaps from compaction
// or transactions cause no delay.
//
// The window (SourceConfig.WindowRecords and WindowBytes) limits the records
// that are fetched but not committed. It can overshoot by one fetch. The
// partitions of a source share the window evenly. If a partition's share is
// full, fetching stops until half of it is free.
//
// The source commits every half second, at the end of an assignment, and when
// half a window is ready to commit. It sends one commit at a time. It commits a
// lower offset only to read a partition again: after lost database commits, in a log that ends
// before the committed offset, or in a recreated topic. The sections below describe these cases.
//
// # Not guaranteed
//
// After a crash, records from the committed offset on are redelivered.
//
// If the topic's retention deletes records before they are fetched, they are
// lost. The source continues at the oldest remaining record, logs an error, and
// counts the loss (SourceStats.RecordsLost). If the inbox keeps its offsets, as
// described under Lost database commits, semel check also reports their place until an
// operator runs semel recover -accept. The count is an upper bound, because an
// offset may hold no message, or a message for another database (see [Buckets]). The source
// does not report records that are skipped because the group's offsets were moved, or
// because they lie before its start position.
//
// After an unclean leader election or in a recreated topic, the log may end
// before the committed offset. To skip nothing, the source then reads the
// partition from its start. It logs an error and counts the event
// (SourceStats.Rewinds). With kgo.ConsumeResetOffset(kgo.NoResetOffset()), Run
// returns an error instead.
//
// # Recreated topics
//
// If a topic is deleted and recreated during Run, Run returns an error, because
// the offsets refer to different records. After a deletion alone, Run usually logs that
// it waits for the missing topic. It ends too if the client reports the deletion.
//
// Older brokers, such as Kafka 3.9, take commits by the topic's name. So the last commit of that Run
// can land on the new topic. The next source finds in the inbox's database that this offset belongs
// to the deleted topic, and reads the new one from its start. But a topic can also get a new id and keep its
// records, so the source first compares one record. If it cannot, the group pauses for semel recover.
//
// In these cases, the source compares no record, and continues at the committed offset:
//
//   - The commit lacks the metadata that a source writes, as an operator's commit does.
//   - The commit was mirrored from another cluster.
//   - The database does not know the former topic's cluster. The source then logs an error.
//
// A copy of a topic looks recreated if it keeps the cluster's id and the commits' metadata, but not
// the records' times and offsets. Its records without an id would be processed again, so set the group's offsets with Kafka's
// tools.
//
// The check for a deleted topic's commit needs topic ids and the partition_offsets table. It does not
// need the second group that Lost database commits describes. If the source cannot make the check, as in shadow
// mode or without an inbox, it skips the new topic's records before the committed offset. To prevent
// this, stop the group before you delete its topic.
//
// The source does not report the unread records of a deleted topic.
//
// # After a crash
//
// The metadata of a commit records whether the partition's owner is running or
// has drained. Before its first delivery from a partition, the source commits
// "semel running", followed by the consumer's name if the sink has one. For a
// new group, that commit has the offset of the first record. When the partition
// is revoked or Run ends, the last commit says "semel drained" if no delivery
// is in flight.
//
// If a partition was not drained, its next owner sets Origin.Redelivered on the
// records that may have been in flight. These are the first WindowRecords
// records plus one poll of up to 1,000, among those already in the log. This
// assumes equal windows in all processes. Metadata from another client marks no
// records.
//
// # Lost database commits
//
// A failover or a restore can remove commits from an inbox's database. To notice
// that, the source writes each offset to that database before it commits it. It
// also commits it to a second group, whose name is SourceConfig.Group followed by
// ".semel". With ACLs, the client needs Read on both groups. A running source repeats
// the second commit every hour, so that it does not expire while the topic is idle.
//
// If the database is behind that group, all sources of the group stop delivering,
// and keep their partitions. They rewind to the gap after semel recover -yes, or
// at once with SourceConfig.AutoRecover.
//
// While the database is unavailable, the committed offset stays at the last written
// one. After each failover, restart or VACUUM FULL, the source reads the records
// from that offset again. Those that have survived are duplicates.
//
// A wrapper of the source or its sink must pass on the contexts of Run and Deliver, which carry these
// checks. Otherwise the inbox warns at the first record, and may report a loss only as a span of
// time. Shadow mode turns the checks off. The detection has these limits:
//
//   - If a source stops while Kafka refuses the second commit, the next source notices only a
//     loss that begins before the last such commit.
//   - After those commits have expired (offsets.retention.minutes), a source that starts after
//     the loss notices nothing.
//   - If the group was moved forward during the lost time, the gap includes the skipped records.
//   - If it was moved back, or its log was truncated, a loss is noticed only beyond the highest earlier offset.
//
// If the tables partition_offsets and losses are forbidden from the start, the source runs, and
// does not pause for a loss. If they are forbidden only later, as after a restore without grants,
// it commits no offset. It then handles nothing in a restored database.
//
// If the second group is forbidden from the start, the source notices a loss only in partitions
// that it has kept since before the loss. A later grant reveals no earlier loss. If the group is
// forbidden only later, partitions also wait after a rebalance or a failover.
//
// # Rebalances
//
// When a partition is revoked, the source closes its Revoked channel and stops
// delivering it. Deliveries in flight have SourceConfig.DrainTimeout to finish.
// The source then commits the settled records and releases the partition.
// Heartbeats and the other partitions continue meanwhile.
//
// If the group removes this member, its partitions are lost. The source drops
// them without waiting or committing, and the next owner treats this as a
// crash.
//
// # Outages
//
// The source waits for an unavailable broker or a missing topic. It logs an
// error immediately and every 30 seconds. Run returns an error if a topic or
// group is forbidden, or another process takes over the static member id.
//
// A refused login ends Run at once if no login of that Run has succeeded. Otherwise
// the source retries, because brokers also refuse logins under load. Run ends after
// two minutes of refusals, so that a restart can read a rotated password.
//
// Every 10 seconds the source also checks that it can read each of its partitions. If two checks
// in a row fail, it logs the cause, and [Source.Backlog] reports an outage. It goes on reading the
// other partitions.
//
// With KIP-848 (kgo.ServerSideBalancer), a killed process keeps its static
// member id until its session ends. A new process with that id warns and waits.
//
// # Start position
//
// A partition without a commit starts at kgo.ConsumeStartOffset, by default the
// first record. A start such as the end or a time would move with each restart.
// The source therefore commits it on assignment, as "semel drained". Until the
// partition's leader reports that position, all newly assigned partitions wait.
//
// The start at the first record is committed on assignment if the partition is empty, and by
// default also if the source is paused. That commit says "semel running", so it names the consumer.
// Otherwise, or if the leaders do not respond within 2 seconds, the first fetch commits that start.
//
// If that option is not set, Run refuses a partition without a commit whose first record is over an hour
// old, because other code may have handled its records. It does not refuse a topic of which the inbox's
// database has offsets in this group. If the sink keeps no offsets, a commit in any partition of the topic
// counts instead; in shadow mode, only once the consumer has handled a message.
//
// A source checks this once, before it joins. It repeats its checks until Kafka and the database respond,
// so a first start needs the leaders of all partitions without a commit. If a permission is missing, or a broker
// declines a request for good, it warns and joins.
//
// Kafka deletes the commits of an unused group (offsets.retention.minutes, 7 days). The offsets in the
// inbox's database then count as its commits, whatever the start, and the source warns. So partitions
// without a commit wait for that database. This needs topic ids and the partition_offsets table, as
// described under Lost database commits. Without them, the start applies again.
//
// A kgo.LookbackOffset in a partition that has records is an exception. That start is known, and
// committed, only with the first fetch.
//
// # Added partitions
//
// The source checks its topics every 10 seconds, and logs added partitions. With
// a start at the end, it reads a partition or topic that was created during its
// Run from the first record. The start applies to one that was created earlier,
// also while the group was stopped.
//
// # One group for each consumer
//
// Two consumers that read a topic in one group each get only part of its
// records. So Run refuses a consumer that is new to its group, if another has read one of its topics
// there and is not retired. That is part of the check before joining: see Start position. A consumer
// with its own offsets of the group is never refused. In shadow mode, which keeps no offsets, any
// handled message counts instead.
//
// Run also refuses a consumer whose database is new to the group, if the commits of the second group
// (see Lost database commits) name the same consumer in another database, and a member reads one of those
// topics. It first waits for one kgo.SessionTimeout, and starts once that member has left, or its own database
// has offsets. It cannot recognise a copy of the other database, or a consumer that has not begun to read.
// If the brokers do not support or allow DescribeGroups, the source skips this check, and warns.
//
// A running source checks the group's commits every 10 seconds, and warns
// once for each other consumer named there. A consumer is named after it has
// received a record. If its process is killed, the name stays until the
// partition's next commit.
//
// # Several databases
//
// With SourceConfig.Buckets, several databases share a topic. See [Buckets].
//
// # Shutdown
//
// When its context ends, Run stops delivering, waits for deliveries in flight,
// commits, and leaves the group. If the broker is unavailable, Run gives up
// after several seconds. Uncommitted records are then redelivered.
//
// # Topic ids
//
// A record's Origin.Position consists of topic id, partition and offset, so it
// differs in a recreated topic. Kafka before 3.1, Azure Event Hubs and older versions
// of Redpanda send no topic id. Position is then empty, so a record needs an id in a
// header, or the inbox needs Config.ID.
//
// # Azure Event Hubs
//
// Event Hubs throttles offset commits at 4 a second for a partition; one report says that the limit is 2.
// A busy source makes 4, half of them to its second group, and no setting lowers that. It makes more if
// half of its window fills within 500 ms, so raise WindowRecords and WindowBytes then. We have not run
// Semel on Event Hubs.
//
// # Timestamps
//
// A record's timestamp is its Origin.Time. If the timestamp is missing, lies
// before 1971 or is not in milliseconds, Origin.Time is zero.
package kafka
