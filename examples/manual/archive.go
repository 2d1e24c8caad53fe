package manual

import (
	"time"

	"github.com/semel-go/semel"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/outbox"
)

// ArchivingRelay moves events into a folder after 30 days.
func ArchivingRelay(publisher handler.Publisher) semel.Relay {
	return semel.Relay{Publisher: publisher, Config: outbox.RelayConfig{
		Retention: 30 * 24 * time.Hour,
		Archive:   outbox.DirectoryArchive("/mnt/archive/shop"),
	}}
}

// KeepingRelay leaves the purge to a nightly job.
func KeepingRelay(publisher handler.Publisher) semel.Relay {
	return semel.Relay{Publisher: publisher, Config: outbox.RelayConfig{Retention: outbox.KeepForever}}
}
