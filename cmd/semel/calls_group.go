package main

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"regexp"
	"strconv"

	"github.com/jackc/pgx/v5"

	"github.com/semel-go/semel/dlq"
	"github.com/semel-go/semel/internal/display"
	"github.com/semel-go/semel/internal/postgres/pgscan"
	"github.com/semel-go/semel/internal/postgres/sqlfiles"
	"github.com/semel-go/semel/internal/tables/callstore"
	"github.com/semel-go/semel/internal/tables/dlqstore"
)

// This file resolves the unknown calls of a group of dead letters.
//
// Between the preview and -yes, the operator checks the calls at the provider, and the group may grow. A wrong
// answer for an unchecked call can charge a card twice. So the preview ends with GROUP:COUNT:HASH, which -yes
// needs as the value of -group. The command then takes the first COUNT calls, and requires that HASH of them.

// maxGroupCalls is the maximum number of calls in one run, whose preview reads and prints each of them.
const maxGroupCalls = bulkPage

var previewedGroup = regexp.MustCompile(`^([0-9a-f]{12}):([1-9][0-9]{0,4}):[0-9a-f]{12}$`)

// callGroup selects calls by the group of their dead letters. It is the flag -group.
type callGroup struct {
	letters dlq.Filter
	step    string
	limit   int

	// previewed is the flag's whole value if a preview has printed it, and otherwise empty.
	previewed string
}

// Set implements [flag.Value].
func (g *callGroup) Set(text string) error {
	*g = callGroup{letters: dlq.Filter{Group: text}, limit: maxGroupCalls}
	if parts := previewedGroup.FindStringSubmatch(text); parts != nil {
		count, _ := strconv.Atoi(parts[2]) // the pattern allows only digits
		g.letters.Group, g.limit, g.previewed = parts[1], min(count, maxGroupCalls), text
	}
	if !groupID.MatchString(g.letters.Group) {
		return fmt.Errorf("%w, or the whole value that the preview prints", errBadGroup)
	}
	return nil
}

// String implements [flag.Value].
func (g *callGroup) String() string { return g.letters.Group }

// resolveGroup previews the unknown calls of a group and, with -yes, resolves those of an earlier preview.
func resolveGroup(ctx context.Context, c *invocation, conn *pgx.Conn, g *callGroup, confirmed *confirmation, r callstore.Resolution) error {
	records, more, err := g.load(ctx, c, conn)
	if err != nil {
		return err
	}
	id, seen := g.letters.Group, nameOfPreview(g.letters.Group, records)
	if g.previewed != "" && g.previewed != seen {
		return fmt.Errorf("nothing was done, because the calls have changed since the preview: preview them again with -group %s", id)
	}
	_, err = resolveCalls(ctx, c, conn, callstore.New(c.schema), confirmed, r, records)
	if more {
		fmt.Fprintf(c.stderr, "the group has more unknown calls than these %d: preview them afterwards with -group %s\n", len(records), id)
	}
	if errors.Is(err, errNotConfirmed) {
		return fmt.Errorf("nothing was done: check each call at the provider, then repeat the command with -group %s -yes", seen)
	}
	if err == nil && !confirmed.asJSON {
		fmt.Fprintf(c.stdout, "when no call of the group is unknown, replay its dead letters: semel dlq replay -group %s -try 5 -yes\n", id)
	}
	return err
}

// load returns up to g.limit calls, those of the oldest letters first, and reports whether there are more.
func (g *callGroup) load(ctx context.Context, c *invocation, conn *pgx.Conn) (records []callstore.Record, more bool, err error) {
	if err := catchUpGroups(ctx, c.stderr, conn, dlqstore.New(c.schema)); err != nil {
		return nil, false, err
	}
	refs, err := g.find(ctx, conn, c.schema)
	if err != nil {
		return nil, false, err
	}
	store := callstore.New(c.schema)
	for i, ref := range refs[:min(len(refs), g.limit)] {
		r, err := store.Load(ctx, conn, ref)
		if err != nil {
			return nil, false, err
		}
		if i+1 < len(refs) && refs[i+1].MessageID == ref.MessageID {
			return nil, false, c.usage("message %.255q is waiting for several calls: choose one with -step, such as %s", display.Escape(r.Message), display.Escape(ref.Step))
		}
		records = append(records, withoutBodies(r))
	}
	return records, len(refs) > g.limit, nil
}

// find reads the letters page by page, until it has all unknown calls or more than g.limit.
func (g *callGroup) find(ctx context.Context, conn *pgx.Conn, schemaName string) (refs []callstore.Ref, err error) {
	letters, sql := dlqstore.New(schemaName), sqlfiles.Load(queryFiles, schemaName)
	f := g.letters
	f.Reason, f.OldestFirst, f.Limit = dlq.CallUnknown, true, bulkPage
	for len(refs) <= g.limit {
		ids, err := letters.IDs(ctx, conn, f)
		switch {
		case err != nil:
			return nil, err
		case len(ids) == 0 && f.After == 0:
			return nil, fmt.Errorf("no open dead letter with reason call_unknown matches group %s", f.Group)
		case len(ids) == 0:
			return refs, nil
		}
		page, err := pgscan.All(ctx, conn, pgx.RowToStructByPos[callstore.Ref], sql("unknown_calls"), ids, g.step)
		if err != nil {
			return nil, fmt.Errorf("list the calls of group %s: %w", f.Group, err)
		}
		refs, f.After = append(refs, page...), ids[len(ids)-1]
	}
	return refs, nil
}

// nameOfPreview returns GROUP:COUNT:HASH. The hash changes if one of the calls is sent again.
func nameOfPreview(group string, records []callstore.Record) string {
	h := sha256.New()
	for i := range records {
		r := &records[i]
		fmt.Fprintf(h, "%s %q %d %d\n", r.MessageID, r.Step, r.Generation, r.Attempts)
	}
	return fmt.Sprintf("%s:%d:%.6x", group, len(records), h.Sum(nil))
}
