package actions

import (
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/internal/brokers/producers"
)

// DropWarning returns the further consequence of discarding or removing a message, or "" if it has none.
func DropWarning(consumer string, msg *handler.Message) string {
	switch name := producers.TimerName(msg.ID); {
	case msg.Origin.Transport != producers.Timer:
	case name == producers.Clock:
		return "A schedule forgets its last period with its timer. If the schedule has a further time, a process starts a new series, and no run covers the time before."
	case name != "":
		return "A named timer that does not run sets no next timer. If it recurs, its series ends until your program sets that name again."
	case producers.IsRunID(consumer, msg.ID):
		return "No later run of a schedule covers the period of a dropped run."
	}
	return ""
}
