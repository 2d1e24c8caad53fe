package main_test

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/internal/testkit/services"
)

func TestDLQ_ListByKeyAndTime(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	s, long := newShop(t), strings.Repeat("k", 300)
	for _, key := range []string{"ann", long + "1", long + "2"} {
		s.send(t, handler.Dead, key, key[len(key)-1:])
	}
	s.exec(t, `UPDATE dead_letters SET last_failed_at = timestamptz '2026-03-01 12:00Z' + (id - 1) * interval '1 day' WHERE id < 3`)

	for flags, want := range map[string]string{
		"-key=ann": "[{1}]", "-key=an": "[]", "-key=" + long + "1": "[{2}]", "-key=ann,-state=resolved": "[]",
		"-since=1h": "[{3}]", "-until=1d": "[{2} {1}]", "-since=2026-03-02,-until=1h": "[{2}]", "-until=2026-03-02 12:00": "[{1}]",
		"-since=2026-03-02T14:00:00+02:00": "[{3} {2}]", "-since=2026-03-02 12:00:00.5+00": "[{3}]",
	} {
		var letters []struct{ ID int }
		out := mustRun(t, s.db, append([]string{"dlq", "list", "-json"}, strings.Split(flags, ",")...)...)
		require.NoError(t, json.Unmarshal([]byte(out), &letters))
		require.Equal(t, want, fmt.Sprint(letters), flags)
	}
	pooled := withSettings(t, s.db, "default_query_exec_mode=simple_protocol")
	require.Contains(t, mustRun(t, pooled, "dlq", "list", "-until=1d", "-limit=1"), "1 of 2")
	for _, flags := range []string{"-since yesterday", "-since 1h -until 2h", "-key ann -group 0123456789abcdef"} {
		require.Equal(t, 2, s.semel(t, strings.Fields("dlq list "+flags)...).code, flags)
	}
}
