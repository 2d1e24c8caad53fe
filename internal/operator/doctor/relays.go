package doctor

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"

	"github.com/semel-go/semel/internal/brokers/relayhint"
	"github.com/semel-go/semel/internal/postgres/pgscan"
	"github.com/semel-go/semel/internal/postgres/sqlfiles"
)

const relaysCheck = "relays"

// Relays reports live relays that publish to different destinations. If it finds none, it returns no
// finding, not even an OK: the destination of a relay may be unknown, so it cannot confirm that all agree.
func Relays(ctx context.Context, db DB, schemaName string) []Finding {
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
			Do:    "give all relays the same destination and addresses; docs/guides/outbox.md shows one relay with two destinations",
		}}
	}
	return nil
}
