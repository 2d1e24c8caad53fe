package overlay

// plants returns all plants by name. The catalogue of internal/plants lists the tests
// that must catch each.
func plants() map[string]Plant {
	return map[string]Plant{
		"no-claim": {
			{"dedup/store.go", "claimed[i] = tag.RowsAffected() == 1", "claimed[i] = tag.RowsAffected() >= 0"},
			{"dedup/claim.go", "return tag.RowsAffected() == 1, err", "return tag.RowsAffected() >= 0, err"},
			{"inbox/madein.go", "return r.xid == xid", "return true"}, // the real check would refuse the COMMIT
		},
		"ack-before-commit": {
			{"inbox/settlethentell.go", "r.finish(t, err)", ""},
			{"inbox/settlethentell.go", "_, err := r.in.settle(ctx, t)", "r.finish(t, nil); _, err := r.in.settle(ctx, t)"},
		},
		"record-before-work": {{"inbox/worktx.go", "return tx.Tx", `
			if ctx := context.Background(); tx.Commit(ctx) == nil {
				if work, err := tx.conn.Begin(ctx); err == nil {
					tx.Tx = work
					_, _ = work.Exec(ctx, "SET LOCAL "+markerSetting+" = on") // hides the bug from checkSameTx
				}
			}
			return tx.Tx`}},
		"outage-spends-attempts": {{"inbox/isaway.go", "b.State() != breaker.Closed ||", "false &&"}},
		"assume-committed": {
			{"inbox/doubt.go", "package inbox", `package inbox; import "github.com/semel-go/semel/handler"`},
			{"inbox/doubt.go", "t.inDoubt = true", "return verdict{kind: settled, outcome: handler.Processed}"},
		},
		"no-lanes":         {{"inbox/lanekey.go", "if len(msg.Key) == 0 {", "if true {"}},
		"settle-unhandled": {{"inbox/tell.go", "d.Returned(err)", "d.Settled()"}},
		"not-lowest-seq": {
			{"inbox/queries/take.sql", "i.ready_at <= now()", "(i.ready_at <= now() OR i.ready_at IS NULL AND i.parked_at IS NULL)"},
			{"inbox/queries/take.sql", "t.seq, t.message_id", "0::bigint, t.message_id"}, // hides the predecessors
		},
		"overtake-inbox":       {{"inbox/turn.go", "math.MaxInt64", "math.MinInt64"}},
		"replay-without-claim": {{"inbox/owns.go", "(_ *task, claimed bool) bool { return claimed", "(t *task, claimed bool) bool { return claimed || t.replay != nil"}},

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

		"guard-lets-older-run": {{"dedup/guard.go", "return true, v.below, nil", "return false, v.below, nil"}},
		"no-intent": {
			{"dedup/calls/do.go", "type try struct {", "type try struct { tx querier"},
			{"dedup/calls/do.go", "if err := l.take(ctx, t);", `tx, err := l.pool.Begin(ctx)
				if err != nil {
					return nil, err
				}
				t.tx = tx
				defer tx.Commit(context.WithoutCancel(ctx))
				if err := l.take(ctx, t);`},
			{"dedup/calls/do.go", "return l.settle(ctx, t)", "tx.Commit(context.WithoutCancel(ctx)); return l.settle(ctx, t)"},
			{"dedup/calls/write.go", "conn, err := l.pool.Acquire(ctx)", `t.began = time.Now()
				return t.tx.QueryRow(ctx, sql, args...).Scan(targets...)
				conn, err := l.pool.Acquire(ctx)`},
		},
		"new-key-per-attempt": {{"dedup/calls/write.go", "t *try) (ours bool, err error) {", `t *try) (ours bool, err error) {
			if t.before.state != Failed {
				t.call.Key += fmt.Sprint("-", t.call.Attempt)
			}`}},
		"refusal-after-unknown": {{"dedup/calls/answer.go", "return !neverSent &&", "return false && !neverSent &&"}},
		"asked-while-running":   {{"dedup/calls/next.go", "return now.Before(c.Deadline)", "return false"}},

		"mark-before-confirm": {{"outbox/attempt.go", "answers = r.publisher.Publish(ctx, msgs)", `
			go r.publisher.Publish(context.WithoutCancel(ctx), msgs)
			answers = make([]error, len(msgs))`}},
		"two-owners":          {{"outbox/queries/acquire.sql", "l.owner IS NULL", "true"}},
		"order-by-created-at": {{"outbox/queries/read.sql", "ORDER BY o.seq", "ORDER BY o.created_at"}},
		"delete-before-verify": {{"outbox/archive_purge.go", "stored, err := a.secure(ctx, b, c)", `
			all := map[[16]byte][32]byte{}
			for _, r := range c.rows {
				all[r.id] = r.hash
			}
			early, err := a.clear(ctx, c, all)
			if err != nil {
				return early, err
			}
			defer func() { deleted += early }()
			stored, err := a.secure(ctx, b, c)`}},
		"no-lock": {{"internal/chaos/campaign/writers.go", "outbox.Lock(ctx, tx, kind, id)", "error(nil)"}},
	}
}
