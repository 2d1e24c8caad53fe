package doctor

import (
	"context"
	"fmt"
	"time"

	"github.com/semel-go/semel/internal/display"
	"github.com/semel-go/semel/internal/tables/lostcommits"
)

const lossCheck = "lost commits"

// Losses reports the open losses of the named consumer, or of all if the name is empty.
// A loss means that the database no longer has commits whose messages were acknowledged, as after a
// failover or a restore: see package lostcommits.
func Losses(ctx context.Context, db lostcommits.DB, schemaName, consumer string) []Finding {
	open, err := lostcommits.NewStore(schemaName).List(ctx, db, lostcommits.Filter{Consumer: consumer})
	if err != nil {
		return []Finding{QueryFailed(lossCheck, "", err)}
	}
	if len(open) == 0 {
		return []Finding{{Check: lossCheck, Consumer: consumer, Level: OK, Found: "no unresolved loss of database commits has been detected"}}
	}
	var findings []Finding
	for _, s := range lostcommits.Summarize(open) {
		findings = append(findings, lossFinding(s))
	}
	return findings
}

func lossFinding(s lostcommits.Summary) Finding {
	f := Finding{Check: lossCheck, Consumer: s.Consumer, Level: Problem}
	since, until := s.Since.UTC().Format(time.RFC3339), s.Until.UTC().Format(time.RFC3339)
	records := display.Count(s.Left, "Kafka record")
	switch s.State {
	case lostcommits.Paused:
		f.Found = fmt.Sprintf("the database lost the committed writes of up to %s, processed since %s", records, since)
		f.Why = "the consumer is paused until an operator decides"
		f.Do = "review the output of semel recover, then add -yes to reprocess the records"
	case lostcommits.TopicInDoubt:
		f.Found = "a topic's ID changed, so these records may not have been consumed: " + s.Place()
		f.Why = "the consumer is paused until an operator decides"
		f.Do = "if the topic was recreated, run semel recover -topic NAME -yes; if it has kept its records, run semel recover -topic NAME -accept"
	case lostcommits.GoingBack:
		f.Level = Warning
		f.Found = fmt.Sprintf("up to %s, lost since %s, must still be reprocessed", records, since)
		f.Why = "their writes are missing until then"
		f.Do = "start the consumer if it is not running; semel recover shows its progress"
	case lostcommits.Resend:
		f.Found = fmt.Sprintf("the database lost the writes of messages acknowledged between %s and %s", since, until)
		f.Why = "their source cannot be rewound, so their writes are missing"
		f.Do = "resend the messages from that time range, then run semel recover -accept -consumer NAME"
	}
	return f
}
