package console_test

import (
	"net/http"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/internal/testkit/services"
)

func TestOverview_Losses(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	const (
		alarm = "Database commits were lost"
		span  = `INSERT INTO losses (consumer_id, source, lost_since, lost_until) VALUES (consumer_id('mail'), '', '2020-03-01 10:00:05Z', '2020-03-01 10:02:00Z');`
		gap   = span + `UPDATE losses SET topic = 'orders', topic_id = 'a', partition = 0, from_offset = 100, to_offset = 140;`
		pause = `INSERT INTO activity_processes (id, consumer_id, name, started_at, seen_at) VALUES (gen_random_uuid(), consumer_id('mail'), 'host/1', now(), now());
			INSERT INTO activity_pauses (process_id, number, began_at, cause) SELECT id, 1, now(), 'lost_commits' FROM activity_processes;`
	)
	tests := []struct {
		name, sql string
		want      []string
		unwanted  string
	}{
		{name: "Gap", sql: gap + pause, want: []string{alarm, "lost the committed writes of up to 40 Kafka records", "Since 1 Mar 2020, 10:00", "paused: database commits lost"}},
		{name: "GapWithoutActivity", sql: gap, want: []string{alarm, "paused: database commits lost"}},
		{name: "OnlyThePause", sql: pause, want: []string{alarm, "“mail” is paused: the database lost transactions that it had committed"}},
		{name: "GoingBack", sql: gap + pause + `UPDATE losses SET decision = 'go_back'`, want: []string{calm, "“mail” is reprocessing up to 40 Kafka records"}},
		{
			name: "GoingBackInAPause", sql: gap + `UPDATE losses SET decision = 'go_back'; UPDATE consumers SET paused_at = now(), paused_by = 'ann'`,
			want: []string{"“mail” is paused by an operator; once resumed, it will reprocess"}, unwanted: "No action required yet",
		},
		{name: "Span", sql: span, want: []string{alarm, "from 1 Mar 2020, 10:00:05 to 1 Mar 2020, 10:02:00", "maildatabase commits lost"}},
		{
			name: "DeletedRecords", sql: gap + `UPDATE losses SET from_offset = 140, deleted = 15`,
			want: []string{"Kafka has deleted up to 15 records before “mail” read them", "topic orders, partition 0, offsets 125-139"}, unwanted: alarm,
		},
		{name: "Accepted", sql: span + `UPDATE losses SET decision = 'accept'`, want: []string{calm}},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()

			b := setup(t)
			b.Exec(t, `INSERT INTO consumers (id, name) VALUES (consumer_id('mail'), 'mail');`+tt.sql)

			page := b.visit(t, "ann").get("")

			page.says(http.StatusOK, tt.want...)
			if tt.unwanted != "" {
				require.NotContains(t, page.html, tt.unwanted)
			}
		})
	}
}
