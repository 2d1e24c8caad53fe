package calls

import (
	"time"

	"github.com/jackc/pgx/v5/pgtype"
)

// timeOf converts a stored timestamp. Only NULL becomes the zero time, which
// means that nothing was sent. Infinite timestamps become extreme finite times.
func timeOf(t pgtype.Timestamptz) time.Time {
	switch {
	case !t.Valid:
		return time.Time{}
	case t.InfinityModifier == pgtype.Infinity:
		return time.Date(9999, time.December, 31, 23, 59, 59, 0, time.UTC)
	case t.InfinityModifier == pgtype.NegativeInfinity, t.Time.IsZero():
		return time.Time{}.Add(1)
	}
	return t.Time
}
