package main

import (
	"cmp"
	"context"
	"fmt"
	"io"

	"github.com/jackc/pgx/v5"

	"github.com/semel-go/semel/cmd/semel/internal/output"
	"github.com/semel-go/semel/internal/display"
	"github.com/semel-go/semel/internal/operator/actions"
	"github.com/semel-go/semel/internal/operator/dlqjobs"
)

// removeGroup is semel inbox remove -group. It previews the messages that wait for a retry with one cause
// and, with -yes, runs a job that removes them.
func removeGroup(ctx context.Context, c *invocation, conn *pgx.Conn, f dlqjobs.RetryFilter, cfg dlqjobs.Config, confirmed *confirmation) error {
	r, err := dlqjobs.New(c.schema).SelectRetrying(ctx, conn, f)
	if err != nil {
		return err
	}
	if r.Count == 0 {
		return fmt.Errorf("no waiting message matches group %s: see \"semel inbox groups\"", f.Group)
	}
	if err := previewGroupRemoval(c.stdout, &r, &cfg, confirmed); err != nil {
		return err
	}
	review, err := actions.NewStore(c.schema).ReviewRemoval(ctx, conn, &r)
	if err != nil {
		return err
	}
	if cfg.Drain && r.Behind > 0 {
		printCaution(c, confirmed, actions.BeforeDrain(""))
	}
	printCaution(c, confirmed, review.Drop())
	if !confirmed.yes {
		return errNotConfirmed
	}
	return runJob(ctx, c, conn, r.Selection, cfg, confirmed.asJSON)
}

func previewGroupRemoval(w io.Writer, r *dlqjobs.Removal, cfg *dlqjobs.Config, confirmed *confirmation) error {
	behind := behindCount{n: r.Behind}
	switch {
	case confirmed.asJSON && confirmed.yes:
		return nil
	case confirmed.asJSON:
		o := output.Object{"id": r.Retrying, "consumer": r.Filter.Consumer, "message_type": r.Type, "pattern": r.Pattern, "count": r.Count}
		o.PutText("search", r.Search)
		behind.put(o)
		return output.JSON(w, o)
	}
	fmt.Fprintf(w, "%s remove %s from the inbox, and keep each as a discarded dead letter:\n", willOrWould(confirmed.yes), display.Count(r.Count, "message"))
	output.Line(w, "%s  %s  %s", r.Retrying, r.Filter.Consumer, r.Type)
	output.Line(w, "  error  %s", cmp.Or(r.Pattern, "none: the messages were postponed"))
	if r.Search != "" {
		output.Line(w, "  only those with this text in an error: %s", r.Search)
	}
	behind.print(w, cfg, confirmed, "-drain")
	return nil
}
