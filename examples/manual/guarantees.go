package manual

import (
	"time"

	"github.com/semel-go/semel/inbox"
)

// LongRetention returns settings that recognise a copy for 40 days.
func LongRetention() inbox.Config {
	return inbox.Config{Retention: 40 * 24 * time.Hour}
}
