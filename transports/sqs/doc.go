// Package sqs consumes messages from Amazon SQS, and publishes messages to it. It supports both
// standard and FIFO queues. It is tested with the emulator ElasticMQ, and has not been run on AWS.
//
// A [Source] and a [Publisher] use your client from the AWS SDK for Go v2, including its region,
// credentials and retry settings:
//
//	source := sqs.NewSource(client, sqs.SourceConfig{QueueURL: url})
//	publisher := sqs.NewPublisher(client, sqs.PublisherConfig{QueueURL: url})
//
// This package is a separate module. docs/guides/sqs.md is the guide to read first.
//
// # Visibility
//
// SQS hides a received message from other consumers for the queue's visibility timeout. The source
// uses a timeout of at least 10 seconds. It extends the timeout each time a third of it has passed,
// until it deletes the message or releases it for redelivery. SQS does not hide a message for more
// than 12 hours, so the source releases a message that is still waiting shortly before that limit.
//
// If the queue has a redrive policy, SQS moves a message to another queue after maxReceiveCount
// receives. Once a message has used more than half of them, Semel stores it in the inbox table if
// that is possible (see [handler.Delivery.NearLimit]). The source reads the visibility timeout and
// the redrive policy when Run starts.
//
// During an outage of the database or a pause, the source keeps its prefetched messages hidden, so
// their receive count increases at most once in 12 hours. In the meantime, no other replica
// receives those messages, or any other messages of their FIFO groups. Each crash or shutdown of a
// replica also increases the receive count of its messages by one.
//
// # Wire format
//
// This section describes how a message is represented in SQS, for programs that do not use Semel.
// The format will not change.
//
// If the payload is text that SQS accepts, the body is the payload itself. Otherwise the attribute
// semel-body specifies how to read the body:
//
//	base64  The body is the payload in standard Base64, with padding.
//	empty   The payload is empty. The body is "-", because SQS needs one.
//	null    The payload is nil, a tombstone. The body is "-".
//
// Each header that [handler.Message.WriteHeaders] produces becomes an attribute of the type String.
// SQS allows only ten attributes, and these headers have priority: message-id, message-type,
// message-key, content-type, content-encoding and traceparent.
//
// All further headers are sent together in the attribute semel-headers, encoded as a URL query such
// as "a=1&b=x+y". That attribute also contains repeated headers, and headers whose name or value
// SQS might reject. In the query, a name without "=" has a nil value. Headers with the same name
// keep their order. [handler.Header.Tag] is not sent.
//
// On a FIFO queue, the message's key becomes the message group. If SQS would reject the key as a
// group, the group is "semel-key-" followed by the key's SHA-256 hash in hexadecimal. A message
// without a key has a group of its own, whose name begins with "semel-none-".
//
// The source turns every attribute into a header. If it cannot parse semel-body or semel-headers,
// it logs a warning, and delivers the message unchanged and without an id.
//
// # AWS's fields
//
// The source adds the following headers, if AWS has set the corresponding fields:
//
//	sqs-message-id           MessageId
//	sqs-group-id             MessageGroupId
//	sqs-deduplication-id     MessageDeduplicationId
//	sqs-sender-id            SenderId
//	sqs-receive-count        ApproximateReceiveCount
//	sqs-trace-header         AWSTraceHeader, of X-Ray
//	eventbridge-replay-name  replay-name, with UnwrapEventBridge
//
// These headers are available to handlers, and are kept in dead letters. Their values can differ
// between two deliveries of the same message. Publishers therefore omit them, and they are hidden
// from version guards and from the functions ID, Fingerprint and Key in inbox.Config. In
// particular, the MessageDeduplicationId of a FIFO queue is never used as the message's id, so the
// message still needs an id of its own.
//
// # CloudEvents
//
// If a producer sends CloudEvents, it should write the names of their attributes with an
// underscore: ce_specversion, ce_id, ce_source and ce_type. The CloudEvent's id then takes
// precedence over the ids that AWS assigns, and the message has the CloudEvent's type.
//
// If the names have a hyphen, as in ce-id, an id from AWS takes precedence, and the source logs a
// warning. Switching between the two forms changes the ids of the events, so an event that is sent
// in both forms is processed twice.
package sqs
