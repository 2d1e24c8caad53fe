package overlay

// mutants returns all mutants by name. The catalogue of suites/mutants lists the tests
// that must catch each.
func mutants() map[string]Mutant {
	return map[string]Mutant{
		"no-claim": {
			{"internal/tables/dedupstore/claim.go", "claimed[i] = tag.RowsAffected() == 1", "claimed[i] = tag.RowsAffected() >= 0"},
			{"dedup/claim.go", "return tag.RowsAffected() == 1, err", "return tag.RowsAffected() >= 0, err"},
			{"inbox/internal/attempt/sametx.go", "if xid != p.xid {", "if false {"}, // the real check would refuse the COMMIT
			// A copy's claim returns no row, and so no server. The real check would return it to Kafka for ever.
			{"inbox/internal/attempt/unchecked.go", "if !it.isBound() ||", "if !it.isBound() || it.server.Started.IsZero() ||"},
		},
		"ack-before-commit": {
			{"inbox/engine.go", "r.acknowledgeOrReturn(m, err)", "if m.size >= 0 { r.acknowledgeOrReturn(m, err) }"},
			{"inbox/engine.go", "return ErrRevoked\n\t}", "return ErrRevoked }; m.run.acknowledgeOrReturn(m, nil); m.size = -1"},
		},
		"record-before-work": {{"inbox/internal/attempt/attempt.go", "p.reach(ctx, Claimed)", `p.reach(ctx, Claimed)
			if ctx := context.Background(); tx.Commit(ctx) == nil {
				if work, err := tx.conn.Begin(ctx); err == nil {
					tx.Tx = work
					_, _ = work.Exec(ctx, "SET LOCAL "+markerSetting+" = on") // hides the bug from verify
				}
			}`}},
		"outage-spends-attempts": {
			{"inbox/internal/policy/errors.go", "case b != nil && (", "case false && ("},
			{"inbox/internal/policy/errors.go", "case b.Open:", "case false:"},
		},
		"assume-committed": {{"inbox/internal/policy/policy.go", "d.inDoubt, d.Plan.LetterInDoubt = true, d.r.Letter", "return Action{Kind: Acknowledge, Outcome: handler.Processed}"}},
		"no-lanes":         {{"inbox/inflight.go", "msg.Key) | 1", "msg.Key) & 0"}},
		"settle-unhandled": {{"inbox/engine.go", "m.delivery.Returned(err)", "m.delivery.Settled()"}},
		"not-lowest-seq": {
			{"internal/tables/stored/queries/take.sql", "AND i.ready_at <= now()", "AND (i.ready_at <= now() OR i.ready_at IS NULL AND i.parked_at IS NULL)"},
			{"internal/tables/stored/queries/take.sql", "i.ready_at >= least(", "coalesce(i.ready_at, 'infinity') >= least("},
			{"internal/postgres/sqlfiles/states/messages_leased.sql", "i.seq, i.message_id", "0::bigint, i.message_id"}, // hides the predecessors
		},
		"overtake-inbox":       {{"inbox/internal/attempt/claim.go", "return stored.UnstoredSeq", "return -stored.UnstoredSeq"}},
		"replay-without-claim": {{"inbox/internal/attempt/claim.go", "i >= 0 {", "i >= 0 && tx.parts[i].Replay == nil {"}},

		"shared-handler-lock": {
			{"internal/tables/dedupstore/queries/claim_timed.sql", "pg_advisory_xact_lock(", "pg_advisory_xact_lock_shared("},
			{"inbox/internal/attempt/queries/lock_handlers.sql", "pg_advisory_xact_lock(", "pg_advisory_xact_lock_shared("},
		},

		"hot-key-fills-poller":  {{"inbox/internal/poller/crowded.go", "if hasItsShare && ", "if false && hasItsShare && "}},
		"caller-holds-key-lock": {{"internal/tables/stored/put.go", "if r.InCallersTx {", "if false {"}},
		"web-process-refused": {{"inbox/order_adopted.go", "return in.adopt(ctx, recorded)", `if strictOrderingNamed(recorded) != 0 {
				return fmt.Errorf("the consumer last started with the ordering %s", recorded)
			}
			return nil`}},
		"only-quick-attempts": {{"inbox/validate.go", "defaultStoredAttempts = 57", "defaultStoredAttempts = 0"}},

		"default-overtakes": {{"config.go", "cfg.Ordering = inbox.Strict", "cfg.Ordering = inbox.BestEffort"}},

		"overtake-backlog": {{"inbox/inflight.go", "m.FollowsBacklog = !m.Ordered", "m.FollowsBacklog = false && !m.Ordered"}},

		"ack-unreplicated-record": {{"inbox/internal/attempt/standby.go", "if !it.Unconfirmed(res) {", "if true {"}},
		"ack-cancelled-commit":    {{"inbox/internal/attempt/standby.go", "if !tx.parts[0].server.Standby {", "if true {"}},

		"shortcut-ignores-content": {{"inbox/internal/attempt/records.go", "res := it.recorded(rs.byIndex[index])", "res := it.recorded(rs.byIndex[index]); res.Differs = false"}},

		"batch-runs-duplicate": {{"inbox/internal/attempt/transaction.go", "!p.record.Found && ", ""}},
		"batch-acks-undone":    {{"inbox/internal/policy/policy.go", "Action{Kind: RetryHere, Err: err}", "Action{Kind: Acknowledge, Outcome: handler.Processed}"}},
		"batch-without-guard":  {{"inbox/internal/attempt/queries/batch_guard.sql", "CURSOR WITH HOLD FOR", "CURSOR FOR"}},
		"batch-func-not-run":   {{"inbox/internal/attempt/collect.go", "c == nil || c.called", "c == nil || !c.called"}},

		"batch-with-changed-plan": {{"inbox/batch.go", " && m.in.batcher.accepts(&m.Item, m.isSuspect())", " && m.Plan.Claim == nil"}},
		"same-body-is-a-copy":     {{"inbox/internal/attempt/surrogate.go", `Position != ""`, `Position != "-"`}},
		"release-shuffles":        {{"internal/tables/stored/queries/release.sql", "attempts = 0", "false"}},
		"shadow-under-random-id":  {{"inbox/internal/identity/shadow.go", "errors.Is(cause, result.ErrAmbiguousID)", "false"}},
		"missing-pause-resumes":   {{"inbox/internal/pause/pause.go", "if state.HasLost(w.known) {", "if false {"}},
		"blind-while-paused":      {{"inbox/internal/losses/resend.go", "if w.samples.IsEmpty() {", "if w.samples.IsEmpty() || w.cfg.Monitor.Blocked() {"}},
		"purge-forgets-mismatch": {
			{"internal/tables/stored/queries/keep_reused.sql", "= clock_timestamp()", "= processed_at"},
			{"internal/postgres/heapwalk/purgeable.sql", "SELECT m.processed_at >= :cutoff", "SELECT false"},
		},

		"ack-high-water": {{"transports/kafka/tracker.go", "e.settled, e.record = true, nil", `e.settled, e.record = true, nil
			for i, other := range t.entries {
				if other == e {
					for range i {
						t.passFirst()
					}
					break
				}
			}`}},
		"multiple-ack":     {{"transports/rabbitmq/acks.go", "case s.tag < lowest:", "case s.tag < lowest || true:"}},
		"requeue-on-pause": {{"transports/rabbitmq/hold.go", "return c.queue.mayCount() && c.config.HoldTime > 0", "return false"}},

		"joined-write-unchecked": {{"transports/rabbitmq/joiner.go", "_, j.err = j.Conn.Write(j.collected)", "_, _ = j.Conn.Write(j.collected)"}},

		"answer-unreplicated": {{"idempotency/answer.go", "(ctx), t.server)", "(ctx), durable.Server{})"}},
		"response-of-another": {{"idempotency/queries/load.sql", "scope = $2::bytea", "$2::bytea IS NOT NULL"}},

		"call-without-preview": {{"inbox/internal/attempt/prepared.go", "tx.runner.preview(ctx, p.Item)", "false, result.Result{}"}},
		"call-for-invalid":     {{"handler/prepared.go", "firstPass := Validated(", "firstPass := JSON("}},

		"guard-lets-older-run": {{"dedup/guard.go", "return true, v.below, nil", "return false, v.below, nil"}},
		"no-intent": {
			{"dedup/calls/try.go", "type try struct {", "type try struct { tx callstore.Querier"},
			{"dedup/calls/do.go", "if err := l.acquire(ctx, t);", `tx, err := l.pool.Begin(ctx)
				if err != nil {
					return nil, err
				}
				t.tx = tx
				defer tx.Commit(context.WithoutCancel(ctx))
				if err := l.acquire(ctx, t);`},
			{"dedup/calls/do.go", "return l.settle(ctx, t)", "tx.Commit(context.WithoutCancel(ctx)); return l.settle(ctx, t)"},
			{"dedup/calls/write.go", "conn, err := l.pool.Acquire(ctx)", `t.began = time.Now()
				return t.tx.QueryRow(ctx, sql, args...).Scan(t.server.Targets(targets...)...)
				conn, err := l.pool.Acquire(ctx)`},
		},
		"new-key-per-attempt": {{"dedup/calls/write.go", "(row rowState, attempt int, err error) {", `(row rowState, attempt int, err error) {
			if t.before.state != callstore.Failed {
				t.call.Key += fmt.Sprint("-", t.call.Attempt)
			}`}},
		"refusal-after-unknown":  {{"dedup/calls/answer.go", "return t.before.isUnresolved() &&", "return false && t.before.isUnresolved() &&"}},
		"asked-while-running":    {{"dedup/calls/next.go", "return now.Before(c.Deadline)", "return false"}},
		"sent-call-left-out":     {{"dedup/calls/stepif.go", "t.condition == nil || t.unresolved()", "t.condition == nil"}},
		"turn-awaited-in-worker": {{"breaker/httpbreaker/admit.go", "case p == shortWait:\n\t\treturn b.queue(ctx, longestSleep(ctx))", "case true:\n\t\treturn b.queue(ctx, unlimited)"}},
		"failed-login-is-sent":   {{"breaker/httpbreaker/login.go", "Err: err, notSent: true}", "Err: err}"}},

		"typed-key-per-process": {
			{"provider/attempt.go", `"context"`, `"context"; "os"`},
			{"provider/attempt.go", "req.Header.Set(name, key)", "req.Header.Set(name, fmt.Sprint(key, os.Getpid()))"},
		},
		"typed-result-not-loaded": {{"provider/attempt.go", "a.results.load(ctx, stored)", "*new(R), error(nil)"}},

		"mark-before-confirm": {{"outbox/internal/relay/sender.go", "published := s.publisher.Publish(ctx, msgs)", `
			go s.publisher.Publish(context.WithoutCancel(ctx), msgs)
			published := make([]error, len(msgs))`}},
		"read-on-new-sequence": {{"outbox/internal/relay/table.go", "return id.server, t.compare(id)", "return id.server, nil"}},
		"publish-unreplicated": {{"outbox/internal/relay/table.go", "return t.barrier.Wait(ctx, found.server)", "return nil"}},
		"two-owners":           {{"outbox/internal/relay/queries/acquire.sql", "l.owner IS NULL", "true"}},
		"order-by-created-at":  {{"outbox/internal/relay/queries/read.sql", "ORDER BY o.seq", "ORDER BY o.created_at"}},
		"horizon-per-span": {
			{"outbox/internal/relay/cursor.go", "c.after, c.upTo, c.limit,", "c.after, r.horizon.Last(), c.limit,"},
			{"outbox/internal/relay/cursor.go", "c.after, c.upTo, c.cancelAfter", "c.after, r.horizon.Last(), c.cancelAfter"},
		},
		"successor-stays-queued": {{"outbox/internal/relay/path.go", "s.dropQueuedSuccessors(o)", "s.state.prune(stream, time.Now())"}},
		"log-without-table": {{"outbox/internal/relay/logreader.go", "return l.following &&", `l.swept = time.Now()
			l.setFollowing(l.feed.Intact())
			return l.following &&`}},
		"log-before-visible":  {{"outbox/internal/relay/announced.go", "return seen.includes(a.xid)", "return seen.includes(a.xid) || true"}},
		"log-ignores-writers": {{"outbox/internal/relay/logreader.go", " && len(l.awaited) == 0", ""}},
		"delete-before-verify": {{"internal/tables/archive/purge.go", "stored, err := a.writeAndVerify(ctx, b, c)", `
			all := map[[16]byte][32]byte{}
			for _, r := range c.rows {
				all[r.id] = r.hash
			}
			early, err := a.deleteArchived(ctx, c, all)
			if err != nil {
				return early, err
			}
			defer func() { deleted += early }()
			stored, err := a.writeAndVerify(ctx, b, c)`}},
		"no-lock": {{"suites/chaos/campaign/writers.go", "outbox.Lock(ctx, tx, kind, id)", "error(nil)"}},
	}
}
