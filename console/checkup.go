package console

import (
	"context"
	"time"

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
	findings, err := doctor.ForConsole(ctx, h.pool, h.cfg.Schema)
	if err != nil {
		return nil, err
	}
	doctor.Sort(findings)
	fine := doctor.Count(findings, doctor.OK)
	return &checkup{At: time.Now(), Findings: findings[:len(findings)-fine], Fine: fine}, nil
}
