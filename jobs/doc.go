// Package jobs runs background work that commits with your own transaction, at once or later.
//
// One declaration joins a job's queue, type, payload and id, so the compiler checks the code that adds a job
// against the code that handles it. A [Queue] is a consumer, and a [Kind] is one type of its jobs:
//
//	var (
//		orders = jobs.NewQueue("orders", inbox.Config{})
//		expire = jobs.Define(orders, "expire", jobs.Spec[Order]{ID: func(o Order) string { return o.ID }})
//	)
//
// Add a job in the transaction that makes it necessary:
//
//	added, err := expire.After(30*time.Minute).Add(ctx, tx, order)
//
// Give each kind its handler, and list the queue's consumer in [semel.Config]:
//
//	consumer := orders.Consumer(expire.Handle(expireOrder))
//
// A kind does not name its handler, so a handler can add jobs of its own kind without an initialisation cycle.
// For a job that calls another service, pass a call of package provider to [Kind.Run]. In tests,
// inboxtest.Advance lets time pass, and runs the jobs that become due.
//
// # Guarantees
//
// A job exists only if the transaction that added it commits. Its handler may run several times, but its writes
// through the given transaction commit once. A job that keeps failing becomes a dead letter, for an operator.
//
// One id is one job: [Kind.Add] never replaces a job, and reports whether it has added one. But the id of a
// finished job is remembered only for the queue's [inbox.Config.Retention]. A due job cannot be cancelled.
// Both mean that a handler should check in your tables that its work is still needed.
//
// A job never starts early. A process looks for new jobs once a second, so a job can start that much later.
//
// # Payloads
//
// A payload is stored as JSON, of at most 256 KiB. A value must not silently become zero on that way, so
// [Define] panics if the payload's type has any of these, at any depth:
//
//   - An unexported field.
//   - Two fields with the same JSON key, also through embedded structs.
//   - An interface such as any, a channel or a function. Use a concrete type or json.RawMessage.
//   - A marshaler without an unmarshaler.
//   - An embedded type with a marshaler, such as time.Time, beside other fields. Give that field a name.
//
// A type with its own marshaler and unmarshaler is trusted. If a type has only an unmarshaler, [Kind.Add]
// decodes each payload, and returns an error if that changes the value. A field with the tag json:"-" is allowed:
// [Spec] sees its value, and the handler sees zero.
//
// # Changing a payload
//
// Stored jobs outlive a deploy, and during a rolling deploy old and new processes take each other's jobs.
// You can add a field, which is zero in older jobs, or remove one.
//
// Do not rename a JSON key, and do not add one field and remove another at the same time. If a job has a key
// that its type lacks, and also lacks the key of a field, its handler does not run. The job is treated like one of
// an unknown kind: it uses no attempt, and waits for a process whose type fits. After [inbox.Retry.MaxAge], a day
// by default, it becomes a dead letter with the reason unknown_type, which you can replay.
//
// A key that omitempty or omitzero has left out counts as missing too. So if a type has such a field, remove
// other fields only once the jobs that have them have finished. For a larger change, define a new kind, and
// keep the old one until its jobs have finished. The new kind has new ids, so it does not know the old one's jobs.
// The same applies if you move a kind to another queue: its stored jobs stay in the old one, and the new one can
// add them again, with new idempotency keys.
//
// # Tenants and encryption
//
// A queue has one schema and one codec, those of the Config that you pass to [NewQueue]. It uses them both to add
// jobs and to run them. If you know them only at the start of your program, or have a schema for each tenant,
// do not use package variables. Create the queue and its kinds in a function, and keep them in a struct:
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
// No kind then exists without its schema and codec. Never pass NewQueue a variable that main sets later: the
// queue keeps the empty value, and its jobs are not encrypted.
//
// If you set the schema or the codec only on the result of [Queue.Consumer], [semel.New] refuses that consumer.
// A queue without a Schema also refuses to add or cancel jobs in the handler of a consumer that has another
// schema than the default.
//
// # database/sql, GORM and sqlx
//
// [Kind.AddSQL] and [Kind.CancelSQL] take a *sql.Tx. With sqlx that is the field Tx of a *sqlx.Tx, and with GORM
// the Statement.ConnPool of a transaction. A handler gets its own transaction as a *sql.Tx from sqltx.Func, as the
// example of [Kind.AddSQL] shows. From there, the packages sqltx, gormtx and sqlxtx take it to your repositories.
//
// # Recurring work
//
// For a cron job, set [semel.Consumer.Schedule] on a consumer of its own, and let its handler add one job for each
// piece of work. Each of those then has its own transaction and retries. A job can also add its successor, if
// the id has a counter or a cursor.
//
// # Jobs are timers
//
// A job is an [inbox.Timer] of the queue's consumer, with the kind's type and a JSON payload. So operators see it
// as a timer, and a queue can take over from code that uses [inbox.Timers]. Such a timer runs under any id, if
// its type is that of a kind. But Add and Cancel find it only if its ID is the type, a colon and the result of
// [Spec.ID]. If your ids have another form, keep setting and cancelling them with inbox.Timers.
package jobs
