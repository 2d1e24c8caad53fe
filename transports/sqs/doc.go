// Package sqs consumes from and publishes to Amazon SQS, with standard and FIFO queues.
// It is tested on the emulator ElasticMQ, and has not been run on AWS.
//
// [Source] and [Publisher] take your client of the AWS SDK for Go v2, with its region,
// credentials and retries:
//
//	source := sqs.NewSource(client, sqs.SourceConfig{QueueURL: url})
//	publisher := sqs.NewPublisher(client, sqs.PublisherConfig{QueueURL: url})
//
// # Visibility
//
// SQS hides a received message for the queue's visibility timeout. The source renews that lease
// after each third of it, until the message is deleted or released. It uses at least 10 seconds.
// SQS ends every lease after 12 hours, so the source releases a waiting message just before that.
//
// A redrive policy moves a message away after maxReceiveCount receives. Once a message has used more
// than half of them, the inbox stores it if it can: see [handler.Delivery.NearLimit].
// The source reads the timeout and the policy when Run starts.
//
// During a database outage or a pause, the source keeps its prefetched messages invisible, so their
// receive count rises at most once in 12 hours. Meanwhile, no other replica gets those messages, or
// their FIFO groups. Each crash or shutdown of a replica also raises their receive count by one.
//
// # Wire format
//
// This format will not change. The body is the payload, if that is text which SQS accepts.
// Otherwise the semel-body attribute says how to read it:
//
//	base64  The body is the payload in standard Base64, with padding.
//	empty   The payload is empty. The body is "-", because SQS needs one.
//	null    The payload is nil, a tombstone. The body is "-".
//
// Each header of [handler.Message.WriteHeaders] becomes an attribute of the type String. SQS allows
// ten, and these come first: message-id, message-type, message-key, content-type,
// content-encoding and traceparent.
//
// The semel-headers attribute holds all further headers, as a URL query such as "a=1&b=x+y".
// It also holds repeated headers, and those whose name or value SQS could refuse.
// A name without "=" has a nil value. Headers of one name keep their order. [handler.Header.Tag] is not sent.
//
// On a FIFO queue, the message group is the key. If SQS would refuse that, the group is "semel-key-" and
// the key's SHA-256 in hexadecimal. A message without a key has its own group, which begins with "semel-none-".
//
// The source makes a header of every attribute. If it cannot read semel-body or semel-headers, it logs
// a warning and delivers the message unchanged, without an id.
//
// # AWS's fields
//
// The source adds these headers, if AWS has set their fields:
//
//	sqs-message-id           MessageId
//	sqs-group-id             MessageGroupId
//	sqs-deduplication-id     MessageDeduplicationId
//	sqs-sender-id            SenderId
//	sqs-receive-count        ApproximateReceiveCount
//	sqs-trace-header         AWSTraceHeader, of X-Ray
//	eventbridge-replay-name  replay-name, with UnwrapEventBridge
//
// Handlers and dead letters have them. They can differ between deliveries, so publishers leave them out,
// and the inbox hides them from Config.ID, Config.Fingerprint, Config.Key and version guards.
// In particular, a FIFO queue's MessageDeduplicationId is never the message's id, so the message
// still needs an id of its own.
//
// # CloudEvents
//
// Let a producer of CloudEvents name its attributes with an underscore: ce_specversion, ce_id,
// ce_source and ce_type. That id wins over those of AWS, and the message gets its type. With a
// hyphen, as in ce-id, an id of AWS wins, and the source warns. A change between the two forms
// gives the events other ids, so an event that is sent in both forms is processed twice.
package sqs
