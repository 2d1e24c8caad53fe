package stored

import (
	"github.com/semel-go/semel/dedup"
	"github.com/semel-go/semel/internal/brokers/producers"
)

// AliasOfName returns the id of the record in processed_messages that leads from a timer's name to its latest id.
func AliasOfName(name string) dedup.ID { return dedup.HashID(producers.TimerAlias(name)...) }
