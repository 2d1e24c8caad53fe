package main

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/semel-go/semel/examples/internal/example"
	"github.com/semel-go/semel/outbox"
)

// report prints the input counts, the outcomes and the RESULT line.
func (r *run) report(ctx context.Context, posts int) error {
	if err := r.partners.store(ctx, r.Pool); err != nil {
		return err
	}
	counted, err := countMessages(ctx, r.Pool, r.Schema, outbox.DirectoryArchive(r.archive))
	if err != nil {
		return err
	}
	res := result{posts, counted}
	letters, err := listDeadLetters(ctx, r.Pool, r.Schema)
	if err != nil {
		return err
	}
	again, refused := 0, 0
	for _, n := range r.partners.mdns {
		again += n - 1
	}
	for _, n := range r.partners.refusals {
		refused += n
	}
	r.Table("Input",
		example.Count(posts, "posts"),
		example.Count(r.partners.repeated.Load(), "retries after a failed request"),
		example.Count(refused, "refused, each with a reason"),
		example.Count(again, "answered with the MDN that the partner had already, byte for byte"),
		example.Count(len(kills), "processes killed"),
	)
	r.Table("Outcomes",
		example.Count(res.messages, "messages journaled, each with its event and its MDN in the same transaction"),
		example.Count(res.mdns, "MDNs that partners hold"),
		example.Count(res.events, "events on the topic"),
		example.Count(res.transformed, "converted to canonical JSON"),
		example.Count(res.dead, "dead letters for invalid messages, with segment and position"),
		example.Count(res.mismatches, "dead letters for a reused Message-ID with different content"),
		example.Count(res.archived, "archived for %d years and verified", retentionYears),
		example.Count(res.lost, "lost"),
		example.Count(res.doubled, "doubled"),
	)
	fmt.Fprintln(r.Out, "\nRefusals")
	for _, why := range slices.Sorted(maps.Keys(r.partners.refusals)) {
		fmt.Fprintf(r.Out, "  %s\n", example.Shorten(why, 150))
	}
	fmt.Fprintln(r.Out, "\nDead letters")
	for _, letter := range letters {
		fmt.Fprintf(r.Out, "  %s\n", example.Shorten(letter, 150))
	}
	return r.Conclude(ctx, res)
}
