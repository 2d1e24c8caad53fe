// Package jobs runs background jobs, either immediately or at a later time. You add a job in your
// own transaction, so the job is saved together with the change that made it necessary.
//
// A [Queue] is a consumer that runs jobs, and a [Kind] is one type of job in a queue. You declare a
// kind once, with its queue, its name, its payload type and its id. The compiler can then check
// that the code which adds a job matches the code which handles it. For example, this kind expires
// unpaid orders:
//
//	var (
//		orders = jobs.NewQueue("orders", inbox.Config{})
//		expire = jobs.Define(orders, "expire", jobs.Spec[Order]{ID: func(o Order) string { return o.ID }})
//	)
//
// Add the job in the transaction that creates the order:
//
//	added, err := expire.After(30*time.Minute).Add(ctx, tx, order)
//
// To run the jobs, give each kind a handler, and list the queue's consumer in [semel.Config]:
//
//	consumer := orders.Consumer(expire.Handle(expireOrder))
//
// The handler is not part of the kind's declaration, so a handler can add jobs of its own kind
// without causing an initialisation cycle.
//
// If a job calls another service, declare the call with package provider, and pass it to
// [Kind.Run]. In tests, inboxtest.Advance simulates the passing of time, and runs the jobs that
// become due.
//
// # Guarantees
//
// A job exists only if the transaction that added it commits. The job's handler may run several
// times, but the changes that it makes through its transaction are committed only once. A job that
// keeps failing becomes a dead letter, which Semel keeps for an operator.
//
// There is only one job for each id. [Kind.Add] never replaces an existing job, and reports whether
// it has added a new one.
//
// A handler should still check in your own tables that its work is needed, for two reasons. First,
// Semel remembers the id of a finished job only for the queue's [inbox.Config.Retention], after
// which the job can be added again. Second, a job can no longer be cancelled once it is due.
//
// A job never starts early. Each process looks for new jobs once per second, so a job can start a
// second late even if a worker is free.
//
// # Payloads
//
// A payload is stored as JSON, and can have at most 256 KiB. Some Go types silently lose values
// when they are encoded and decoded. To protect you from that, [Define] panics if the payload type
// contains any of the following, at any depth:
//
//   - An unexported field.
//   - Two fields with the same JSON key, including the fields of embedded structs.
//   - An interface such as any, a channel, or a function. Use a concrete type or json.RawMessage
//     instead.
//   - A type that has a marshaler but no unmarshaler.
//   - An embedded type that has a marshaler, such as time.Time, next to other fields. Give that
//     field a name instead of embedding it.
//
// Define does not inspect a type that has both its own marshaler and its own unmarshaler. If a type
// has only an unmarshaler, [Kind.Add] decodes each payload as a test, and returns an error if the
// result differs from the original value.
//
// A field with the tag json:"-" is allowed. The functions of [Spec] see its value, but the handler
// receives the zero value.
//
// # Changing a payload
//
// Stored jobs outlive a deploy, and during a rolling deploy old and new processes run each other's
// jobs. You can safely add a field, which is then zero in older jobs. You can also safely remove a
// field.
//
// Do not rename a JSON key, and do not add one field and remove another in the same deploy. Suppose
// that you rename the key "id" to "order_id". An older job then has a key that the new type does
// not have, and also lacks a key that the new type expects. Semel does not run the handler for such
// a job, but treats it like a job of an unknown kind. The job waits for a process whose payload
// type matches, which does not count as an attempt. After [inbox.Retry.MaxAge], which is one day by
// default, the job becomes a dead letter with the reason unknown_type, and you can replay it.
//
// A key that was left out because of omitempty or omitzero also counts as missing. So if your type
// has a field with one of these options, do not remove another field until all jobs that contain
// that other field have finished.
//
// For a larger change, define a new kind, and keep the old kind until its jobs have finished. Each
// kind has its own ids, so the new kind does not detect that the old kind already has a job for the
// same work. The same applies if you move a kind to another queue. Its stored jobs stay in the old
// queue, and the same jobs can be added again in the new queue, where their calls have new
// idempotency keys.
//
// # Tenants and encryption
//
// A queue uses one database schema and one codec, both when it adds jobs and when it runs them. (A
// codec is your code that encodes stored payloads, for example to encrypt them.) Both come from the
// Config that you pass to [NewQueue].
//
// If you know the schema or the codec only at startup, or if each tenant has its own schema, do not
// declare the queue as a package variable. Create the queue and its kinds in a function, and keep
// them in a struct:
//
//	type Billing struct {
//		Queue  *jobs.Queue
//		Charge jobs.Kind[Bill]
//	}
//
//	func NewBilling(tenant string, codec handler.Codec) *Billing {
//		q := jobs.NewQueue("billing-"+tenant, inbox.Config{Schema: tenant, Codec: codec})
//		return &Billing{Queue: q, Charge: jobs.Define(q, "charge", jobs.Spec[Bill]{ID: Bill.JobID})}
//	}
//
// This way, a kind never exists without its schema and codec. Never pass NewQueue a variable that
// main sets later, because the queue would keep the empty value, and its jobs would not be
// encrypted.
//
// Semel detects two related mistakes. If you set the schema or the codec only on the result of
// [Queue.Consumer], [semel.New] returns an error. If a queue has no Schema, adding or cancelling
// its jobs fails inside the handler of a consumer whose schema is not the default one.
//
// # database/sql, GORM and sqlx
//
// [Kind.AddSQL] and [Kind.CancelSQL] take a *sql.Tx. With sqlx, pass the field Tx of your *sqlx.Tx.
// With GORM, pass the Statement.ConnPool of your transaction.
//
// To receive a *sql.Tx in the handler of a job, use sqltx.Func, as the example of [Kind.AddSQL]
// shows. The packages sqltx, gormtx and sqlxtx can then pass that transaction to your repositories.
//
// # Recurring work
//
// For a cron job, create a separate consumer, and set its [semel.Consumer.Schedule]. Let its
// handler add one job for each piece of work, such as one job for each invoice. Each piece then has
// its own transaction and its own retries.
//
// A job can also add its own successor. The successor needs a different id, so include a counter or
// a cursor in the id.
//
// # Jobs are timers
//
// Internally, a job is an [inbox.Timer] of the queue's consumer. The timer has the kind's type and
// a JSON payload. Operators therefore see jobs as timers.
//
// A queue can also take over timers that your code has set with [inbox.Timers]. The queue runs any
// timer whose type matches one of its kinds, whatever the timer's id is. However, Add and Cancel
// find a timer only if its ID consists of the type, a colon, and the result of [Spec.ID]. If your
// ids have a different form, continue to set and cancel those timers with inbox.Timers.
package jobs
