package relay

import (
	"fmt"
	"log/slog"

	"github.com/semel-go/semel/internal/tables/activity"
)

// stoppedTypes tells operators about the aggregate types that MaxBlocked has stopped. It belongs to the reader.
type stoppedTypes struct {
	*env
	activity *activity.Recorder

	// ends has the function that ends the report of each stopped type.
	ends map[string]func()
}

// update stops and resumes types. The caller holds state.mu, and no read is in progress.
func (st *stoppedTypes) update(s *state) {
	stopped, resumed := s.blocked.Recount()
	for _, kind := range stopped {
		st.log.Error("relay publishes nothing new of this type: too many aggregates are held back by an event that failed",
			slog.String("aggregate_type", kind), slog.Int("limit", st.cfg.MaxBlocked))
		cause := fmt.Errorf("too many aggregates wait behind a failed event: MaxBlocked is %d", st.cfg.MaxBlocked)
		st.ends[kind] = st.activity.Pause(activity.MaxBlocked, kind, cause)
	}
	for _, kind := range resumed {
		s.position.Revisit(kind, 1)
		st.ends[kind]()
		delete(st.ends, kind)
	}
}

// endAll ends the reports together with their run.
func (st *stoppedTypes) endAll() {
	for _, end := range st.ends {
		end()
	}
}
