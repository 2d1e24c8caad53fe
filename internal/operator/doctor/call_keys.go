package doctor

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgtype"

	"github.com/semel-go/semel/internal/display"
	"github.com/semel-go/semel/internal/postgres/pgscan"
	"github.com/semel-go/semel/internal/postgres/sqlfiles"
	"github.com/semel-go/semel/internal/postgres/sqlstate"
)

// CallKeyCheck is the name of the findings of [CallKeys].
const CallKeyCheck = "call keys"

const (
	sampledCalls   = 1000 // the recent calls that are read from each schema
	maxCallSchemas = 500  // the schemas that are compared in each database
)

// CallKeys is a sample of the recent calls, the requests to external providers, of one schema. Two tenants or
// databases with equal message ids send equal idempotency keys, and the provider then carries out only the
// first call. [CallKeys.Compare] finds such clashes.
type CallKeys struct {
	schema   string
	byKey    map[string]sampledCall
	messages []pgtype.UUID // the message ids of the sampled calls
}

type sampledCall struct {
	key, message string
	id           pgtype.UUID
	created      pgtype.Timestamptz
}

// SampleCallKeys reads the recent calls of a schema.
func SampleCallKeys(ctx context.Context, db DB, schemaName string) (*CallKeys, error) {
	k := &CallKeys{schema: schemaName, byKey: make(map[string]sampledCall)}
	calls, err := k.read(ctx, db, schemaName)
	for _, c := range calls {
		k.byKey[c.key], k.messages = c, append(k.messages, c.id)
	}
	return k, err
}

// Compare looks for the sample's keys in each schema of a database. It reports only clashes and errors.
// The parameter name names db in the findings. It is empty if db is the sample's own database.
func (k *CallKeys) Compare(ctx context.Context, db DB, name string) (findings []Finding) {
	if len(k.byKey) == 0 {
		return nil
	}
	sql := sqlfiles.Load(queryFiles, k.schema)
	schemas, err := texts(ctx, db, sql("call_schemas"), maxCallSchemas, k.schema)
	if err != nil {
		return []Finding{QueryFailed(CallKeyCheck, name, err)}
	}
	for _, other := range schemas {
		if name == "" && other == k.schema {
			continue
		}
		place := strings.TrimSpace(fmt.Sprintf("%s schema %q", name, other))
		calls, err := k.read(ctx, db, other)
		calls = slices.DeleteFunc(calls, func(c sampledCall) bool { return !k.clashesWith(c) })
		switch {
		case sqlstate.IsMisinstalled(err): // the other schema was just dropped
		case err != nil:
			findings = append(findings, Finding{
				Check: CallKeyCheck, Object: place, Level: NotChecked, Found: err.Error(),
				Why: "its calls may have the same idempotency keys", Do: "run the doctor again",
			})
		case len(calls) > 0:
			findings = append(findings, Finding{
				Check: CallKeyCheck, Object: place, Level: Warning,
				Found: fmt.Sprintf("it has the same idempotency key for %s, such as that of message %.255q", display.Count(len(calls), "recent call"), calls[0].message),
				Why:   "within one account, the provider treats the second call as a retry of the first: it is recorded as done, but never carried out",
				Do:    "check these calls at the provider, and put the tenant or a UUID into the ids of new messages and timers",
			})
		}
	}
	return findings
}

// clashesWith reports whether c is a different call with a key of the sample. A database that was cloned
// for a split has copies of the earlier calls. A copy has the same creation time, and is no clash.
func (k *CallKeys) clashesWith(c sampledCall) bool {
	own, found := k.byKey[c.key]
	return found && !own.created.Time.Equal(c.created.Time)
}

// read returns the recent calls of a schema, and its calls for the message ids of the sample.
func (k *CallKeys) read(ctx context.Context, db DB, schemaName string) (calls []sampledCall, err error) {
	var c sampledCall
	err = pgx.BeginFunc(ctx, db, func(tx pgx.Tx) error {
		if _, err := tx.Exec(ctx, "SET LOCAL lock_timeout = '1s'; SET LOCAL jit = off"); err != nil { // a locked tenant must not stop the doctor
			return err
		}
		sql := sqlfiles.Load(queryFiles, schemaName)
		targets := []any{&c.key, pgscan.Time(&c.created), &c.id, &c.message}
		return pgscan.Each(ctx, tx, targets, func() { calls = append(calls, c) }, sql("call_keys"), sampledCalls, k.messages)
	})
	return calls, err
}
