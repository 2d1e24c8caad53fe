package activity

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// A type is untrusted: it may hold any bytes, or differ in each message.
func TestNote_TypesAreBoundedAndPurged(t *testing.T) {
	t.Parallel()

	b := setup(t)
	r := b.recorder(time.Hour)
	types := []string{"\x00", "\xfe", "\xff", strings.Repeat("\xff", 1<<20)}
	for len(types) < 2*maxConditions {
		types = append(types, fmt.Sprint("order.", len(types)))
	}

	for _, name := range types {
		r.Note(t.Context(), Condition{Kind: NoEffect, Reason: "skipped", Type: name}, nil)
	}
	require.NoError(t, r.Flush(t.Context()))
	require.Equal(t, fmt.Sprintf("(%d,%d)", maxConditions+1, len(types)), b.text(t, `SELECT (count(*), sum(count)) FROM activity_alarms`))

	b.exec(t, `UPDATE activity_alarms SET keep_until = now() - interval '1 s'`)
	require.NoError(t, r.Flush(t.Context()))
	require.Equal(t, "0", b.text(t, `SELECT count(*) FROM activity_alarms`))
}
