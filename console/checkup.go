package console

import (
	"context"
	"time"

	"github.com/semel-go/semel/dedup"
	"github.com/semel-go/semel/internal/operator/doctor"
)

// checkup is the result of those checks of semel doctor that need only the pool.
type checkup struct {
	At time.Time

	// Findings holds the findings that are not OK, worst first. Fine counts the
	// others.
	Findings []doctor.Finding
	Fine     int
}

func (h *Handler) readCheckup(ctx context.Context) (*checkup, error) {
	recorded, err := dedup.NewStore(h.cfg.Schema).LoadSettings(ctx, h.pool)
	if err != nil {
		return nil, err
	}
	consumers := doctor.Consumers(recorded, "", 0)
	var findings []doctor.Finding
	add := func(more ...doctor.Finding) { findings = append(findings, more...) }
	if server, err := doctor.ReadServer(ctx, h.pool, h.cfg.Schema); err != nil {
		add(doctor.QueryFailed("server", "", err))
	} else {
		add(server.Durability()...)
		add(server.Vacuum()...)
	}
	add(doctor.Layout(ctx, h.pool, h.cfg.Schema)...)
	add(doctor.Retries(consumers)...)
	add(doctor.DeadLetters(consumers)...)
	add(doctor.ProviderRetentions(ctx, h.pool, h.cfg.Schema, consumers)...)
	add(doctor.Purges(ctx, h.pool, h.cfg.Schema, consumers)...)
	add(doctor.Archive(ctx, h.pool, h.cfg.Schema)...)
	doctor.Sort(findings)
	fine := doctor.Count(findings, doctor.OK)
	return &checkup{At: time.Now(), Findings: findings[:len(findings)-fine], Fine: fine}, nil
}
