package doctor

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgtype"

	"github.com/semel-go/semel/dedup"
	"github.com/semel-go/semel/internal/postgres/pgscan"
	"github.com/semel-go/semel/internal/postgres/sqlfiles"
)

// The id of a webhook begins with its endpoint's name, as in "stripe:evt_1". An id that semel import has
// recorded without that prefix is "bare". It matches no webhook, so a resent webhook takes effect again. A
// record here is the row that marks one id as handled.

const (
	importCheck = "imported ids"

	// sampledRecords is the number of a consumer's records that are read from each end of the index.
	sampledRecords = 1000

	// maxBareIDs is the number of bare ids that are looked up with a prefix.
	maxBareIDs = 5
)

// BareIDs reports consumers of webhooks whose ids were imported without the endpoint's name. It reads a
// sample, so it can miss a small import among many other records. A consumer counts as one of webhooks if
// a provider's preset has stored a retention for it: see [ProviderRetention].
func BareIDs(ctx context.Context, db DB, schemaName string, consumers []Consumer) []Finding {
	sql := sqlfiles.Load(queryFiles, schemaName)
	var findings []Finding
	for _, c := range consumers {
		id, err := findBareID(ctx, db, sql, dedup.ConsumerID(c.Name))
		switch {
		case err != nil:
			findings = append(findings, QueryFailed(importCheck, c.Name, err))
		case id != "":
			findings = append(findings, Finding{
				Check: importCheck, Consumer: c.Name, Level: Warning,
				Found: fmt.Sprintf("ids such as %q were imported without the name of a webhook endpoint", id),
				Why:   "they match no webhook, so a resent one is processed again",
				Do:    `if they are ids of webhooks, run semel import again with that name and a colon, as in -prefix "stripe:"`,
			})
		}
	}
	return findings
}

type sampledRecord struct {
	ID       string
	Imported bool
}

// findBareID returns an imported id that lacks a prefix, or "". An operator mends the mistake by importing
// again with the prefix, and the bare records then stay. So findBareID returns "" if it finds an imported id
// that has a prefix.
func findBareID(ctx context.Context, db DB, sql sqlfiles.Set, consumer int32) (string, error) {
	sample, err := pgscan.All(ctx, db, pgx.RowToStructByPos[sampledRecord], sql("webhook_records"), consumer, sampledRecords)
	if err != nil {
		return "", err
	}
	var bare []string
	endpoints := map[string]bool{}
	for _, r := range sample {
		switch endpoint, _, hasPrefix := strings.Cut(r.ID, ":"); {
		case hasPrefix && r.Imported:
			return "", nil
		case hasPrefix:
			endpoints[endpoint] = true
		case r.Imported && len(bare) < maxBareIDs:
			bare = append(bare, r.ID)
		}
	}
	hasMessages := slices.ContainsFunc(sample, func(r sampledRecord) bool { return !r.Imported })
	if hasMessages && len(endpoints) == 0 { // Config.ID removes the prefix, or the ids are those of another source
		return "", nil
	}

	// Among many webhooks, the sample can have a record of the first import and none of the second. So look up
	// each bare id with the prefix of each endpoint.
	for _, id := range bare {
		var prefixed []pgtype.UUID
		for endpoint := range endpoints {
			prefixed = append(prefixed, pgtype.UUID{Bytes: dedup.MessageID(endpoint + ":" + id), Valid: true})
		}
		var recorded bool
		if err := db.QueryRow(ctx, sql("any_record"), consumer, prefixed).Scan(&recorded); err != nil {
			return "", err
		}
		if !recorded {
			return id, nil
		}
	}
	return "", nil
}
