package manual

import (
	"github.com/semel-go/semel"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/outbox"
	"github.com/semel-go/semel/outbox/replication"
)

// LogRelay follows PostgreSQL's log.
func LogRelay(publisher handler.Publisher) semel.Relay {
	return semel.Relay{Publisher: publisher, Config: outbox.RelayConfig{Engine: replication.Engine{}}}
}
