package relay

import (
	"fmt"
	"log/slog"

	"github.com/semel-go/semel/internal/tables/activity"
)

// stoppedTypes tells operators about stopped aggregate types, in the log and as a pause in the activity
// tables. An aggregate is blocked while it waits behind a failed event, and the relay keeps each such
// aggregate in memory. So when a type has MaxBlocked of them, that type stops. The relay's reader,
// which polls the outbox, then takes no new events of the type until the number has fallen. Only the reader
// uses stoppedTypes.
type stoppedTypes struct {
	*env
	activity *activity.Recorder

	// ends has a function for each stopped type, which records the end of its pause.
	ends map[string]func()
}

// update stops and resumes types. The caller holds state.mu, and no read is in progress.
func (st *stoppedTypes) update(s *state) {
	stopped, resumed := s.blocked.Recount()
	for _, kind := range stopped {
		st.log.Error("relay stopped publishing new events of this aggregate type: too many aggregates are blocked by failed events (MaxBlocked)",
			slog.String("aggregate_type", kind), slog.Int("limit", st.cfg.MaxBlocked))
		cause := fmt.Errorf("too many aggregates are waiting behind a failed event: MaxBlocked is %d", st.cfg.MaxBlocked)
		st.ends[kind] = st.activity.Pause(activity.MaxBlocked, kind, cause)
	}
	for _, kind := range resumed {
		// The reader has passed over the events of this type, so it reads them again from sequence number 1.
		s.position.Revisit(kind, 1)
		st.ends[kind]()
		delete(st.ends, kind)
	}
}

// endAll records the end of all pauses. The reader calls it when it stops.
func (st *stoppedTypes) endAll() {
	for _, end := range st.ends {
		end()
	}
}
