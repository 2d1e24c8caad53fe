package changes_test

import (
	"context"
	"fmt"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/internal/testkit/child"
	"github.com/semel-go/semel/internal/testkit/codectest"
	"github.com/semel-go/semel/internal/testkit/inboxkit"
	"github.com/semel-go/semel/internal/testkit/services"
)

const replicaRole child.Role[replica] = "replica"

// replica holds the settings of a child with a schedule.
type replica struct {
	URL, Schema string
	Every       time.Duration
}

func every(d time.Duration) func(time.Time) time.Time {
	return func(after time.Time) time.Time { return after.Truncate(d).Add(d) }
}

func runScheduled(ctx context.Context, r replica) error {
	child.ExitWithParent()
	pool, err := pgxpool.New(ctx, r.URL)
	if err != nil {
		return err
	}
	defer pool.Close()
	record := func(ctx context.Context, tx pgx.Tx, p semel.Period, _ *handler.Message) error {
		_, err := tx.Exec(ctx, `INSERT INTO runs VALUES ($1, $2)`, p.From, p.To)
		return err
	}
	service, err := semel.New(pool, semel.Config{Consumers: []semel.Consumer{{
		Name: "payouts", Schedule: every(r.Every), Handler: handler.Validated(record),
		Config: inbox.Config{Schema: r.Schema, Codec: codectest.New("key-1")},
	}}})
	if err != nil {
		return err
	}
	return service.Run(ctx)
}

// The table traps names the points at which a transaction waits for its kill. They are a tick after it has
// set the run, a run after its write, and each of them within its COMMIT.
const traps = `
	CREATE TABLE runs (first timestamptz, last timestamptz);
	CREATE TABLE traps (point text);
	CREATE SEQUENCE trapped START 2;
	CREATE FUNCTION trap() RETURNS trigger LANGUAGE plpgsql SET search_path FROM CURRENT AS $$
	BEGIN
		WHILE EXISTS (SELECT FROM traps WHERE point = TG_NAME) LOOP
			PERFORM nextval('trapped'), pg_sleep(0.02);
		END LOOP;
		RETURN NULL;
	END $$;
	CREATE TRIGGER tick AFTER INSERT ON timers FOR EACH ROW WHEN (NEW.name IS NOT NULL) EXECUTE FUNCTION trap();
	CREATE TRIGGER run AFTER INSERT ON runs FOR EACH ROW EXECUTE FUNCTION trap();
	CREATE CONSTRAINT TRIGGER tick_commit AFTER INSERT ON timers INITIALLY DEFERRED FOR EACH ROW EXECUTE FUNCTION trap();
	CREATE CONSTRAINT TRIGGER run_commit AFTER INSERT ON runs INITIALLY DEFERRED FOR EACH ROW EXECUTE FUNCTION trap()`

func scheduleThroughKills(t *testing.T, b *bundle) {
	b.Exec(t, traps)
	var replicas []*child.Process
	restart := func(schedules ...time.Duration) {
		for _, p := range replicas {
			p.Kill()
		}
		b.Exec(t, `DELETE FROM traps`)
		replicas = nil
		for _, d := range schedules {
			replicas = append(replicas, replicaRole.Spawn(t, replica{URL: b.URL, Schema: b.Schema, Every: d}))
		}
	}
	awaitRuns := func() { b.awaitRows(t, 2, fmt.Sprintf(`runs WHERE first > '%s'`, time.Now().Format(time.RFC3339Nano))) }
	const short, long = 300 * time.Millisecond, 1300 * time.Millisecond
	deploys := [][]time.Duration{{short, long}, {long, long}, {long, short}, {short, short}}
	restart(short, short)
	awaitRuns()

	for round := range services.Size(1, 4) {
		for i, point := range []string{"tick", "run", "tick_commit", "run_commit"} {
			before := b.Count(t, `SELECT last_value FROM trapped`)
			b.Exec(t, `INSERT INTO traps VALUES ($1)`, point)
			b.awaitRows(t, 1, fmt.Sprint(`trapped WHERE last_value > `, before))
			restart(deploys[(round+i)%len(deploys)]...)
			awaitRuns()
		}
	}
	b.semel(t, "consumer pause payouts -yes")
	restart(short, long)
	b.awaitRows(t, 1, `(SELECT max(last) FROM runs) AS latest WHERE max < now() - interval '4 s'`)
	b.semel(t, "consumer resume payouts -yes")
	awaitRuns()

	end := time.Now().Format(time.RFC3339Nano)
	awaitRuns()
	b.awaitNone(t, `stored WHERE substring(message FROM 'payouts@(.*)')::timestamptz < '`+end+`'`)
	require.Zero(t, b.rows(t, `(SELECT first <> lag(last) OVER (ORDER BY first) AS differs FROM runs WHERE last < '`+end+`') AS pairs WHERE differs`))
	require.Zero(t, b.rows(t, `timers WHERE key_id IS NULL`), "payloads without the codec")
	b.awaitCheck(t, "")
}

func stoppedSchedule(t *testing.T, b *bundle) {
	payouts := semel.Consumer{Name: "payouts", Schedule: every(time.Second), Handler: inboxkit.Effect}

	b.Exec(t, `ALTER TABLE timers ADD CONSTRAINT refuses_all CHECK (false)`)
	stop := b.start(t, b.Pool, payouts)
	b.awaitRows(t, 1, `activity_alarms`)
	b.Exec(t, `UPDATE activity_alarms SET began_at = began_at - interval '10 min'`)
	b.awaitCheck(t, `cannot check the timer of its schedule.*refuses_all`)
	b.Exec(t, `ALTER TABLE timers DROP CONSTRAINT refuses_all`)
	b.awaitMore(t, 1, `effects`)
	b.awaitCheck(t, "")
	stop()

	payouts.Schedule = nil
	stop = b.start(t, b.Pool, payouts)
	b.awaitRows(t, 1, `stored WHERE errors IS NOT NULL`)
	b.ageStored(t)
	b.awaitCheck(t, `this process has no Schedule`)
	stop()

	b.semel(t, "inbox remove -consumer payouts -all -timers -yes")
	b.semel(t, "consumer retire payouts -yes")
	b.awaitCheck(t, "")
	require.Zero(t, b.rows(t, `effects WHERE message_id NOT LIKE 'payouts@%'`))
}
