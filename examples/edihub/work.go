package main

import (
	"context"
	"fmt"
	"os"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/semel-go/semel/examples/internal/example"
	"github.com/semel-go/semel/examples/internal/procs"
)

var hubs = [...]string{"hub-1", "hub-2"}

// kill assigns a kill point to a process.
type kill struct {
	process, killPoint string
	nth                int64
	state              string
}

var kills = [...]kill{
	{hubs[0], storedPoint, 5, "an interchange is in the claim-check store but has no row"},
	{hubs[1], answerPoint, 20, "a message is committed but its MDN is not sent"},
	{"relay", confirmedPoint, 2, "events are on the topic but not marked as published"},
	{transforming, redeemedPoint, 40, "its transaction is open"},
	{archiving, copiedPoint, 61, "a copy is in the archive but has no row"},
}

// work sends the posts while it kills processes. It returns when the consumers
// have handled all events.
func (r *run) work(ctx context.Context, posts []post) error {
	reached := make(chan string, len(kills))
	var members []procs.Member
	for name, role := range map[string]string{
		hubs[0]: hubRole, hubs[1]: hubRole, "relay": relayRole, transforming: transformRole, archiving: archiveRole,
	} {
		config := &childConfig{Services: r.Services(name), Claims: r.claims, Archive: r.archive}
		for _, k := range kills {
			if k.process == name {
				config.KillPoint, config.Nth = k.killPoint, k.nth
			}
		}
		members = append(members, procs.Member{Name: name, Role: role, Config: config, OnLine: func(line string) {
			if line == config.KillPoint {
				reached <- name
			} else {
				r.partners.register(name, line)
			}
		}})
		r.configs[name] = config
	}
	c, err := r.Start(members...)
	if err != nil {
		return err
	}
	return r.Work(ctx, example.Work{
		Procs: c,
		Tasks: []func(context.Context) error{func(ctx context.Context) error {
			g, postCtx := errgroup.WithContext(ctx)
			g.Go(func() error {
				if err := r.partners.postAll(postCtx, posts, r.rate); err != nil {
					return err
				}
				return r.partners.post(postCtx, changed(posts))
			})
			g.Go(func() error { return r.killAll(postCtx, c, reached) })
			g.Go(func() error { return r.storeOutage(postCtx) })
			if err := g.Wait(); err != nil || r.address == "" {
				return err
			}
			return r.listen(ctx)
		}},
		Progress: r.progress,
	})
}

// killAll kills each process that reaches its kill point, and restarts it
// without one.
func (r *run) killAll(ctx context.Context, c *procs.Group, reached <-chan string) error {
	for range kills {
		select {
		case <-ctx.Done():
			return ctx.Err()
		case name := <-reached:
			if err := c.Replace(name, func() {
				r.configs[name].Nth = 0
				r.partners.unregister(name)
			}); err != nil {
				return err
			}
			for _, k := range kills {
				if k.process == name {
					r.Logf("%s killed with SIGKILL while %s; restarting it", name, k.state)
				}
			}
		}
	}
	return nil
}

// storeOutage renames the claim-check folder for a while, to simulate an
// unmounted disk.
func (r *run) storeOutage(ctx context.Context) error {
	const lead, outage = 6 * time.Second, 2 * time.Second
	elsewhere := r.claims + ".away"
	return example.RunSteps(ctx,
		example.Step{After: lead, Do: func() error {
			r.Logf("the claim-check store is unavailable for %s: nothing is acknowledged", outage)
			return os.Rename(r.claims, elsewhere)
		}},
		example.Step{After: outage, Do: func() error {
			r.Logf("the claim-check store is available again")
			return os.Rename(elsewhere, r.claims)
		}},
	)
}

func (r *run) progress(ctx context.Context) (string, error) {
	var journaled, transformed, archived int64
	if err := r.Pool.QueryRow(ctx, `
		SELECT (SELECT count(*) FROM interchanges),
		       (SELECT count(*) FROM documents),
		       (SELECT count(*) FROM archived)`).Scan(&journaled, &transformed, &archived); err != nil {
		return "", fmt.Errorf("query progress: %w", err)
	}
	return fmt.Sprintf("%5d posts answered %5d messages journaled %5d transformed %5d archived",
		r.partners.posted.Load(), journaled, transformed, archived), nil
}
