package doctor

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"

	"github.com/semel-go/semel/internal/brokers/relayhint"
	"github.com/semel-go/semel/internal/postgres/pgscan"
	"github.com/semel-go/semel/internal/postgres/sqlfiles"
	"github.com/semel-go/semel/internal/tables/destinations"
)

const relaysCheck = "relays"

// Relays reports an unfinished move of the outbox, and live relays that publish to different destinations. If it
// finds neither, it returns no finding, not even an OK: the destination of a relay may be unknown, so it cannot
// confirm that all agree.
func Relays(ctx context.Context, db DB, schemaName string) []Finding {
	store := destinations.NewStore(schemaName)
	row, err := store.Read(ctx, db)
	switch {
	case err != nil:
		return []Finding{QueryFailed(relaysCheck, "", err)}
	case row.MovingTo != "":
		return []Finding{{
			Check: relaysCheck, Level: Warning,
			Found: fmt.Sprintf("the outbox is moving to %q", row.MovingTo),
			Why:   "a relay to the old destination may still start, and each destination then gets only a part of the events",
			Do:    "after the deploy, run: " + store.MoveCommand("-finish"),
		}}
	}
	return differingRelays(ctx, db, schemaName)
}

func differingRelays(ctx context.Context, db DB, schemaName string) []Finding {
	type relay struct {
		name string
		to   relayhint.Destination
	}
	var relays []relay
	var name, recorded string
	sql := sqlfiles.Load(queryFiles, schemaName)
	err := pgscan.Each(ctx, db, []any{&name, &recorded}, func() {
		r := relay{name: name}
		if json.Unmarshal([]byte(recorded), &r.to) == nil {
			relays = append(relays, r)
		}
	}, sql("relay_destinations"))
	if err != nil {
		return []Finding{QueryFailed(relaysCheck, "", fmt.Errorf("read the destinations of relays: %w", err))}
	}
	for _, first := range relays {
		i := slices.IndexFunc(relays, func(r relay) bool { return r.to.Differs(first.to) })
		if i < 0 {
			continue
		}
		return []Finding{{
			Check: relaysCheck, Level: Warning,
			Found: fmt.Sprintf("relay %s publishes to %s, and relay %s to %s", first.name, first.to, relays[i].name, relays[i].to),
			Why:   "relays share the outbox, so each destination gets only a part of the events",
			Do:    "give all relays the same destination and addresses; for a second destination, use a second outbox, as docs/guides/outbox.md shows",
		}}
	}
	return nil
}
