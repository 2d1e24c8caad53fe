// Package kafka consumes messages from Apache Kafka as a member of a consumer group, and publishes
// messages to Kafka.
//
// A [Source] passes the records of your topics to a consumer. A [Publisher] sends the events of an
// outbox relay to Kafka:
//
//	source := kafka.NewSource(kafka.SourceConfig{Group: "shipping", Topics: []string{"payments"}},
//		kgo.SeedBrokers("localhost:9092"))
//	consumer := semel.Consumer{Name: "shipping", Source: source, Handler: ship}
//
//	publisher, err := kafka.OpenPublisher(kgo.SeedBrokers("localhost:9092"))
//	relay := semel.Relay{Publisher: publisher.Route(outbox.AggregateType)}
//
// The source and the publisher each have their own Kafka client, and a semel.Service closes both.
// The documentation of [github.com/semel-go/semel] shows a complete service, and
// docs/guides/kafka.md is the guide to read first. The sections below are a reference for the
// details.
//
// Semel recognises a duplicate by the record's id. The id comes from the message-id header, or from
// one of the alternatives that [handler.Message.ReadHeaders] lists.
//
// # Guarantees of the source
//
// The source never commits an offset past a record that is still being handled. A record is called
// settled once the consumer has committed its outcome to the database. For each partition, the
// source commits the offset of the first record that is not settled. For example, if records 10 and
// 12 are settled but record 11 is not, the source commits 11. If all fetched records are settled,
// it commits the highest offset plus one. Gaps in the offsets, which come from compaction or from
// transactions, cause no delay.
//
// The window limits the records that have been fetched but not yet committed. You set its size with
// [SourceConfig.WindowRecords] and [SourceConfig.WindowBytes], and it can be exceeded by one fetch.
// Each partition of the source has an equal share of the window. When a partition's share is full,
// the source stops fetching that partition until half of the share is free.
//
// The source commits every half second, when it gives up a partition, and whenever half a window is
// ready to be committed. It sends one commit at a time. It commits a lower offset than before only
// if it must read a partition again. That happens after the database has lost commits, when a
// partition ends before the committed offset, and when a topic has been recreated. The sections
// below describe these cases.
//
// # Not guaranteed
//
// After a crash, Kafka redelivers all records from the committed offset on.
//
// If the topic's retention deletes records before the source has fetched them, those records are
// lost. The source continues at the oldest remaining record, logs an error, and counts the loss in
// [SourceStats.RecordsLost]. If the consumer keeps its offsets in the database (see "Lost database
// commits"), "semel check" also reports the lost offsets, until an operator runs "semel recover
// -accept".
//
// That count is an upper bound, because an offset may have no record, or a record that belongs to
// another database (see [Buckets]). The source does not report records that it skips because
// someone has moved the group's offsets, or because they are before its start position.
//
// After an unclean leader election, or in a recreated topic, a partition may end before the
// committed offset. To avoid skipping records, the source then reads the partition from the
// beginning. It logs an error, and counts the event in [SourceStats.Rewinds]. If you have set
// kgo.ConsumeResetOffset(kgo.NoResetOffset()), Run returns an error instead.
//
// # Recreated topics
//
// If a topic is deleted and recreated while the source is running, Run returns an error, because
// the same offsets now refer to different records. If the topic is only deleted, Run usually logs
// that it is waiting for the missing topic. However, if the Kafka client reports the deletion, Run
// ends in that case too. The source does not report the unread records of a deleted topic.
//
// Older brokers, such as Kafka 3.9, identify the topic of a commit only by its name. The source's
// last commit for the old topic can therefore be applied to the new topic. The next source that
// starts looks up that offset in the consumer's database, sees that it belongs to the deleted
// topic, and reads the new topic from the beginning.
//
// A topic can also receive a new id while keeping its records. To distinguish that from a recreated
// topic, the source first compares one record with a hash that it saved earlier. If it cannot make
// that comparison, the group pauses until an operator runs "semel recover".
//
// In the following cases, the source makes no comparison, and continues at the committed offset:
//
//   - The commit does not have the metadata that a source writes, for example because an operator
//     made it.
//   - The commit was mirrored from another cluster.
//   - The database has no information about the cluster of the former topic. The source logs an
//     error in this case.
//
// A copy of a topic looks like a recreated topic if it keeps the cluster's id and the metadata of
// the commits, but changes the timestamps and offsets of the records. Records without an id would
// then be processed again. To prevent that, set the group's offsets with Kafka's own tools.
//
// To detect a commit that belongs to a deleted topic, the source needs topic ids and the table
// partition_offsets. It does not need the second consumer group that is described under "Lost
// database commits". If the source cannot make this check, it skips the new topic's records up to
// the committed offset. That is the case when the source runs without an inbox, or in shadow mode
// (see inbox.Config.Shadow). To be safe, stop the consumer group before you delete its topic.
//
// # After a crash
//
// The source uses the metadata of its commits to record whether a partition's owner has stopped
// cleanly. Before it delivers the first record of a partition, it makes a commit with the metadata
// "semel running", followed by the consumer's name if there is one. For a new group, that commit
// has the offset of the first record. When the partition is revoked or Run ends, and no delivery is
// in progress, the last commit has the metadata "semel drained".
//
// If the next owner finds that the partition was not drained, it sets Origin.Redelivered on all
// records that the previous owner may have been handling. These are the first WindowRecords
// records, plus up to 1,000 more for one poll, among the records that are already in the partition.
// This calculation assumes that all processes have the same window size. If the metadata was
// written by another Kafka client, no records are marked.
//
// # Lost database commits
//
// A failover or a restore can remove commits from the consumer's database, although Kafka already
// has the offsets of the corresponding records. To detect such a loss, the source writes each
// offset to the database before it commits the offset to Kafka. It also commits the offset to a
// second consumer group, whose name is [SourceConfig.Group] followed by ".semel". If you use ACLs,
// the client therefore needs the Read permission on both groups. A running source repeats the
// second group's commit every hour, so that the commit does not expire while the topic is idle.
//
// If the offset in the database is lower than that of the second group, the database has lost
// commits. All sources of the group then stop delivering records, but keep their partitions. When
// an operator runs "semel recover -yes", they go back and read the affected records again. With
// [SourceConfig.AutoRecover], they do so immediately.
//
// While the database is unavailable, the committed offset stays at the last offset that was written
// to the database. After every failover, restart or VACUUM FULL of the database, the source reads
// the records from that offset again. Records whose commits have survived are skipped as
// duplicates.
//
// These checks depend on values in the contexts of Run and Deliver. So if you wrap the source or
// its sink, pass those contexts on. Otherwise the consumer logs a warning at the first record, and
// may be able to report only the period of time that a loss covers. Shadow mode turns the checks
// off.
//
// The detection has these limits:
//
//   - If a source stops while Kafka is rejecting the commits to the second group, the next source
//     detects only a loss that begins before the last successful commit to that group.
//   - Once the second group's commits have expired (see the broker's offsets.retention.minutes), a
//     source that starts after the loss does not detect it.
//   - If the group's offsets were moved forward during the lost period, the records that are read
//     again include the ones that were skipped.
//   - If the group's offsets were moved back, or a partition was truncated, the source detects a
//     loss only beyond the highest offset that it had reached before.
//
// Missing permissions also limit the detection:
//
//   - If the database role has no access to the tables partition_offsets and losses at startup, the
//     source runs, but does not pause after a loss.
//   - If the role loses that access later, for example after a restore without the grants, the
//     source stops committing offsets. It then handles no records in a restored database.
//   - If the client has no access to the second group at startup, the source detects a loss only in
//     partitions that it has owned since before the loss. Granting the access later does not reveal
//     an earlier loss.
//   - If the client loses that access later, partitions also have to wait after a rebalance or a
//     failover.
//
// # Rebalances
//
// When a partition is revoked, the source stops delivering its records, and closes the Revoked
// channel of its deliveries. Deliveries that are in progress have [SourceConfig.DrainTimeout] to
// finish. The source then commits the settled records, and releases the partition. Heartbeats and
// the other partitions continue in the meantime.
//
// If the group removes this member, the member loses its partitions immediately. The source drops
// them without waiting or committing, and their next owner treats this like a crash.
//
// # Outages
//
// If a broker is unavailable or a topic is missing, the source waits. It logs an error immediately,
// and again every 30 seconds. Run returns an error if access to a topic or to the group is denied,
// or if another process takes over the source's static member id.
//
// If the brokers reject the credentials, and no login has succeeded since Run began, Run ends
// immediately. If a login has succeeded before, the source retries, because overloaded brokers also
// reject logins. After two minutes of rejections, Run ends, so that a restarted process can read a
// rotated password.
//
// Every 10 seconds, the source also checks that it can read each of its partitions. If two checks
// in a row fail, it logs the reason, and [Source.Backlog] reports an outage. The source continues
// to read the other partitions.
//
// With the group protocol of KIP-848 (kgo.ServerSideBalancer), a process that was killed keeps its
// static member id until its session expires. A new process with the same id logs a warning, and
// waits.
//
// # Start position
//
// If the group has no commit for a partition, the source starts at the position in
// kgo.ConsumeStartOffset. By default, that is the partition's first record.
//
// If you do not set that option, Run returns an error when a partition has no commit and its first
// record is more than an hour old. The reason is that other code may already have handled those
// records. Run does not return this error for a topic that the consumer has read before, which
// means that the consumer's database has offsets for the topic in this group. If the offsets are
// not kept in a database, a commit in any partition of the topic is sufficient. In shadow mode,
// such a commit is sufficient only after the consumer has handled a message.
//
// The source makes this check once, before it joins the group. It keeps trying until both Kafka and
// the database respond, so the first startup needs the leaders of all partitions that have no
// commit. If a permission is missing, or a broker permanently rejects a request, the source logs a
// warning and joins the group anyway.
//
// A start position such as the end of the partition, or a time, would be different after each
// restart. So the source commits such a position as soon as the partition is assigned, with the
// metadata "semel drained". All newly assigned partitions wait until the partition's leader has
// reported that position. The exception is a kgo.LookbackOffset in a partition that has records,
// because that position is known, and committed, only after the first fetch.
//
// When the source starts at the first record, it normally commits that position after the first
// fetch. If the partition is empty, it commits the position as soon as the partition is assigned,
// provided that the leaders respond within 2 seconds. It does the same if the source is paused and
// you have not set a start position. That commit has the metadata "semel running", and so includes
// the consumer's name.
//
// Kafka deletes the commits of a group that has not been used for offsets.retention.minutes, which
// is 7 days by default. The source then logs a warning, and continues from the offsets in the
// consumer's database, whatever its start position is. For this reason, a partition without a
// commit waits until the database is available. This feature needs topic ids and the table
// partition_offsets (see "Lost database commits"). Without them, the source begins at its start
// position again.
//
// # Added partitions
//
// The source checks its topics every 10 seconds, and logs any partitions that were added. Even if
// its start position is the end, the source reads a partition or topic from the first record if it
// was created while Run was running. The start position does apply to a partition or topic that was
// created earlier, including one that was created while the group was stopped.
//
// # One group for each consumer
//
// If two different consumers read a topic in the same group, each receives only some of the
// records. So Run returns an error for a consumer that is new to its group, if another consumer has
// read one of the same topics in that group, and an operator has not retired that other consumer.
// This is part of the check that the source makes before it joins the group (see "Start position").
// A consumer that already has its own offsets for the group always passes this check. In shadow
// mode, which keeps no offsets, a consumer passes once it has handled any message.
//
// The same problem arises if one consumer runs with two different databases. So Run also returns an
// error if all of the following are true:
//
//   - The consumer's database is new to the group.
//   - The commits of the second group (see "Lost database commits") show that a consumer with the
//     same name has read the topics with another database.
//   - A member of the group is currently reading one of those topics.
//
// Before it returns that error, Run waits for one kgo.SessionTimeout. It starts normally if the
// other member leaves, or if offsets appear in its own database, during that time. The check cannot
// recognise a copy of the other database, or a consumer that has not begun to read yet. If the
// brokers do not support or allow DescribeGroups, the source skips the check, and logs a warning.
//
// A running source also checks the group's commits every 10 seconds, and logs one warning for each
// other consumer whose name it finds there. A consumer's name appears in the commits after that
// consumer has received a record. If its process is killed, the name remains until the next commit
// for that partition.
//
// # Several databases
//
// Several databases can share one topic, so that each database handles a part of the records. See
// [Buckets] and [SourceConfig.Buckets].
//
// # Shutdown
//
// When its context is cancelled, Run stops delivering records, waits for the deliveries in
// progress, commits, and leaves the group. If the broker is unavailable, Run gives up after several
// seconds, and Kafka later redelivers the records that were not committed.
//
// # Topic ids
//
// Semel identifies a record without an id by its Origin.Position, which consists of the topic id,
// the partition and the offset. Positions in a recreated topic are therefore different from those
// in the old topic.
//
// Kafka before version 3.1, Azure Event Hubs and older versions of Redpanda do not send a topic id in fetch
// responses. The position is then empty, so either each record needs an id in a header, or you must set
// inbox.Config.ID.
//
// # Azure Event Hubs
//
// We have not run Semel on Event Hubs. Event Hubs limits offset commits to 4 per second for each
// partition, or to 2 according to one report. A busy source makes 4 commits per second, half of
// them to its second group, and no setting reduces that number. It commits more often if half of
// its window fills within 500 ms. In that case, increase WindowRecords and WindowBytes.
//
// # Timestamps
//
// A record's timestamp becomes the message's Origin.Time. If the timestamp is missing, is before
// 1971, or is not in milliseconds, Origin.Time is zero.
package kafka
