package main_test

import (
	"encoding/json"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/internal/testkit/services"
)

func TestInbox(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	s := newShop(t)
	require.Equal(t, "the inbox is empty\n", mustRun(t, s.db, "inbox", "status"))
	require.JSONEq(t, `{"consumers": [], "at_least": false}`, mustRun(t, s.db, "inbox", "status", "-json"))
	require.Equal(t, "no messages\n", mustRun(t, s.db, "inbox", "list"))
	require.Equal(t, "[]\n", mustRun(t, s.db, "inbox", "list", "-json"))

	s.send(t, handler.Stored, "late", "d1", "d2")
	s.send(t, handler.Dead, "sad", "p1")
	s.send(t, handler.Stored, "sad", "b1", "b2")
	_, err := s.consumer(t, s.db.Pool).Store(t.Context(), &handler.Message{ID: "r1", Type: "order.paid", Payload: []byte{0xff, 0}})
	require.NoError(t, err)
	_, err = s.consumer(t, s.db.Pool).Store(t.Context(), &handler.Message{ID: "x1", Key: []byte("x")})
	require.NoError(t, err)
	s.exec(t, `UPDATE inbox_messages SET attempts = -3, header_names = ARRAY['h', NULL], header_values = NULL WHERE message_text = 'x1'`)
	s.exec(t, `INSERT INTO inbox_messages (consumer_id, message_id, dead_letter_id, ready_at) VALUES (7, '00000000-0000-0000-0000-000000000007', 99, '2026-03-01')`)
	s.fixTimes(t)
	s.exec(t, `UPDATE inbox_messages SET ready_at = '9999-01-01Z' WHERE message_text = 'x1'`)

	tests := []struct {
		golden string
		args   []string
	}{
		{golden: "inbox_list.txt", args: []string{"list"}},
		{golden: "inbox_list_page.txt", args: []string{"list", "-limit", "2", "-after", "2"}},
		{golden: "inbox_list_behind.txt", args: []string{"list", "-state", "behind", "-key", "sad", "-consumer", "shipping", "-type", "order.paid"}},
		{golden: "inbox_list.json", args: []string{"list", "-json", "-state", "parked"}},
		{golden: "inbox_show_delayed.txt", args: []string{"show", "-consumer", "shipping", "d1"}},
		{golden: "inbox_show_parked.txt", args: []string{"show", "-consumer", "shipping", "p1"}},
		{golden: "inbox_show_behind.txt", args: []string{"show", "-consumer", "shipping", "b2"}},
		{golden: "inbox_show_behind.json", args: []string{"show", "-consumer", "shipping", "b2", "-json"}},
		{golden: "inbox_show_damaged.txt", args: []string{"show", "-consumer", "shipping", "x1"}},
		{golden: "inbox_run_now.txt", args: nil},
	}
	for _, tt := range tests {
		t.Run(tt.golden, func(t *testing.T) {
			var got string
			if tt.args != nil {
				got = mustRun(t, s.db, append([]string{"inbox"}, tt.args...)...)
			} else {
				r := s.semel(t, "inbox", "run-now", "-consumer", "shipping", "d1", "d2", "r1", "p1", "b1", "d1")
				require.Equal(t, "semel: nothing was done: add -yes to do it\n", r.stderr)
				got = r.stdout
			}
			requireGolden(t, tt.golden, got)
			for _, r := range got {
				require.False(t, r != '\n' && r < ' ' || r >= 0x7f && r < 0xa0, "%U reaches the terminal", r)
			}
		})
	}

	t.Run("Status", func(t *testing.T) {
		s.exec(t, `UPDATE inbox_messages SET stored_at = clock_timestamp() - interval '40 days';
			UPDATE inbox_messages SET ready_at = clock_timestamp() - interval '73 hours' WHERE ready_at < clock_timestamp()`)
		requireGolden(t, "inbox_status.txt", mustRun(t, s.db, "inbox", "status"))
		var st struct {
			Consumers []struct {
				Consumer                              string
				Ready, Delayed, Taken, Behind, Parked int
				OldestReady                           *float64 `json:"oldest_ready_seconds"`
				NextDue                               *string  `json:"next_due"`
			}
		}
		require.NoError(t, json.Unmarshal([]byte(mustRun(t, s.db, "inbox", "status", "-json")), &st))
		require.Len(t, st.Consumers, 2)
		require.Equal(t, "shipping", st.Consumers[0].Consumer)
		require.Equal(t, []int{1, 2, 3, 1}, []int{st.Consumers[0].Ready, st.Consumers[0].Delayed, st.Consumers[0].Behind, st.Consumers[0].Parked})
		require.Positive(t, *st.Consumers[0].OldestReady)
		require.Equal(t, "2200-01-01T00:00:00Z", *st.Consumers[0].NextDue)
	})

	t.Run("BySeq", func(t *testing.T) {
		require.Equal(t, mustRun(t, s.db, "inbox", "show", "-consumer", "shipping", "d1"), mustRun(t, s.db, "inbox", "show", "-seq", "1"))
	})

	t.Run("Missing", func(t *testing.T) {
		require.Equal(t, result{"", "semel: load message \"stripe:nope\" of consumer \"shipping\": no such message in the inbox\n", 1}, s.semel(t, "inbox", "show", "-consumer", "shipping", "stripe:nope"))
		require.Equal(t, result{"", "semel: load message at seq 99: no such message in the inbox\n", 1}, s.semel(t, "inbox", "show", "-seq", "99"))
		require.Equal(t, result{"", "semel: load message \"stripe:nope\" of consumer \"shipping\": no such message in the inbox\n", 1}, s.semel(t, "inbox", "run-now", "-consumer", "shipping", "d1", "stripe:nope", "-yes"))
		require.Equal(t, result{"", "semel: no consumer \"billing\": there are \"shipping\"\n", 1}, s.semel(t, "inbox", "list", "-consumer", "billing"))
	})

	t.Run("RunNow", func(t *testing.T) {
		s.exec(t, `UPDATE inbox_messages SET ready_at = '2200-01-01', lease_owner = gen_random_uuid() WHERE message_text = 'r1'`)
		r := s.semel(t, "inbox", "run-now", "-consumer", "shipping", "d1", "d2", "r1", "p1", "b1", "-yes")
		require.Equal(t, 1, r.code)
		require.Equal(t, "semel: 4 of 5 messages were not changed\n", r.stderr)
		requireGolden(t, "inbox_run_now_yes.txt", r.stdout)
		r = s.semel(t, "inbox", "run-now", "-consumer", "shipping", "d1", "-yes", "-json")
		require.JSONEq(t, `[{"id": "d1", "changed": false, "state": "ready"}]`, r.stdout)
	})
}
