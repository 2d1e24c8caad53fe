package main_test

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/internal/testkit"
	"github.com/semel-go/semel/internal/testkit/services"
)

func TestDLQ_TryAndResume(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	s := newShop(t)
	for _, id := range []string{"m1", "m2", "m3"} {
		s.send(t, handler.Dead, id, id)
	}
	s.repaired.Store(true)

	r := s.semel(t, "dlq", "replay", "-consumer", "shipping", "-try", "1", "-try-wait", "1ms", "-by", "ann", "-yes")

	require.Equal(t, 1, r.code)
	require.Equal(t, "semel: job 1: no consumer took the tried messages within 1ms: start one, or check whether it is paused\n"+
		"to continue with the other 2: semel dlq resume 1 -yes\n", r.stderr)
	require.Regexp(t, `\n1 +replay +stopped: no_consumer +1/3 +0 +0 +-consumer shipping +ann `, mustRun(t, asRole(t, s.db, "-operator"), "dlq", "jobs"))
	require.Contains(t, s.semel(t, "dlq", "resume", "1").stdout, "would continue with 2 of 3 dead letters")
	require.Contains(t, s.semel(t, "dlq", "stop", "1").stderr, "it is stopped")

	s.exec(t, `UPDATE dead_letter_jobs SET try_wait = '1 hour'`)
	s.startWorker(t)
	require.Contains(t, mustRun(t, s.db, "dlq", "resume", "1", "-yes"), "\n3 of 3 queued for replay: ")
	testkit.Await(t, "three handled letters in the job", func() bool { return strings.Contains(mustRun(t, s.db, "dlq", "jobs", "-json"), `"handled": 3,`) })
}

func TestDLQ_StopFromAnotherProcess(t *testing.T) {
	t.Parallel()

	s := newShop(t)
	s.send(t, handler.Dead, "a", "a1")
	s.send(t, handler.Dead, "b", "b1")
	ended := make(chan result, 1)
	go func() { ended <- s.semel(t, "dlq", "replay", "-consumer", "shipping", "-rate", "0.001/m", "-yes") }()
	testkit.Await(t, "a replaying letter", func() bool { return s.letter(t, 1).State == "replaying" })

	require.Contains(t, s.semel(t, "dlq", "discard", "-consumer", "shipping", "-yes").stderr, "job 1 is running")
	require.Contains(t, mustRun(t, s.db, "dlq", "stop", "1", "-by", "ben"), "stopped: operator")

	require.Contains(t, (<-ended).stderr, "job 1: ben stopped it")
}

// These query modes suit a pooler. They send and receive all values as text.
func TestDLQ_RepairsInTextMode(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	for _, mode := range []string{"exec", "simple_protocol"} {
		t.Run(mode, func(t *testing.T) {
			t.Parallel()

			s := newShop(t)
			s.send(t, handler.Dead, "a\xff", "a1")
			s.send(t, handler.Dead, "b\xff", "b1")
			db := withSettings(t, s.db, "DateStyle=German bytea_output=escape extra_float_digits=-15 default_query_exec_mode="+mode)
			file := filepath.Join(t.TempDir(), "fixed")
			require.NoError(t, os.WriteFile(file, []byte("\\x41\xff"), 0o600))
			s.exec(t, `UPDATE dead_letters SET last_failed_at = now() - interval '1 hour'`)
			group := regexp.MustCompile(`[0-9a-f]{12}`).FindString(mustRun(t, db, "dlq", "groups"))
			requireSameOutput(t, s.db, db, "dlq groups "+group)
			want := s.letter(t, 1).Message
			want.Payload = []byte("\\x41\xff")

			edited := semel(t, db.URL, "dlq", "edit", "1", "-payload", file, "-yes", "-schema", db.Schema) // it warns of invalid JSON
			require.Zero(t, edited.code, edited.stderr)
			mustRun(t, db, "dlq", "discard", "-group", group, "-yes")

			require.Equal(t, want, s.letter(t, 1).Message)
			requireSameOutput(t, s.db, db, "dlq show 1", "dlq jobs", "audit list")
		})
	}
}
