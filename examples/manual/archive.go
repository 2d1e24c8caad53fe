package manual

import (
	"time"

	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/outbox"
)

// NewArchivingRelay returns a relay that moves events into a folder after 30 days.
func NewArchivingRelay(pool *pgxpool.Pool, publisher handler.Publisher) (*outbox.Relay, error) {
	return outbox.NewRelay(pool, publisher, outbox.RelayConfig{
		Retention: 30 * 24 * time.Hour,
		Archive:   outbox.DirectoryArchive("/mnt/archive/shop"),
	})
}
