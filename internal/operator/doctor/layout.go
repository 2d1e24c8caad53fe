package doctor

import (
	"context"

	"github.com/semel-go/semel/internal/postgres/layout"
)

const layoutCheck = "layout"

// Layout reports tables whose form prevents a claim, the insert that records a message's id as handled.
// With Citus, it also reports whether the output of semel migrate citus was applied. It has no finding for
// a usable schema without Citus.
func Layout(ctx context.Context, db DB, schemaName string) []Finding {
	tables, err := layout.Read(ctx, db, schemaName)
	if err != nil {
		return []Finding{QueryFailed(layoutCheck, "", err)}
	}
	switch refusal := tables.CheckClaims(); {
	case refusal != nil:
		return []Finding{{
			Check: layoutCheck, Level: Problem, Found: refusal.Error(),
			Why: "consumers do not start, and running ones report an outage", Do: "stop all programs, and convert the table",
		}}
	case tables.NeedsSetup:
		return []Finding{{
			Check: layoutCheck, Level: Problem, Found: "Citus may commit a worker node's writes before the deduplication record or the outbox event",
			Why: "a coordinator crash can apply messages twice and lose events", Do: "apply the output of semel migrate citus",
		}}
	case tables.Citus:
		return []Finding{{Check: layoutCheck, Level: OK, Found: "Citus commits deduplication records and outbox events together with the worker nodes' writes"}}
	}
	return nil
}
