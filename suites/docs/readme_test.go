package docs_test

import (
	"flag"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/semel-go/semel/internal/testkit"
	"github.com/semel-go/semel/internal/testkit/services"
)

// The README's program skips a copy, handles a record without an id, and exits
// cleanly on SIGTERM. Its topic and group are fixed, so it gets its own cluster.
func TestReadme_Program(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	database := newDatabase(t)
	b := setup(t, database)
	b.exec(t, `CREATE TABLE orders AS SELECT id, 'NEW' AS status FROM generate_series(42, 44) AS id`)
	b.exec(t, `CREATE TABLE updates (id int, status text)`)
	b.exec(t, `CREATE RULE record_update AS ON UPDATE TO orders DO ALSO INSERT INTO updates VALUES (NEW.id, NEW.status)`)

	cluster, err := kfake.NewCluster(kfake.NumBrokers(2), kfake.SeedTopics(1, "payments"))
	require.NoError(t, err)
	t.Cleanup(cluster.Close)
	client, err := kgo.NewClient(kgo.SeedBrokers(cluster.ListenAddrs()...), kgo.DefaultProduceTopic("payments"))
	require.NoError(t, err)
	t.Cleanup(client.Close)
	key, id := []byte("customer"), []kgo.RecordHeader{{Key: "message-id", Value: []byte("evt_1")}}
	require.NoError(t, client.ProduceSync(t.Context(),
		&kgo.Record{Key: key, Value: []byte(`{"order_id": 42}`), Headers: id},
		&kgo.Record{Key: key, Value: []byte(`{"order_id": 42}`), Headers: id},
		&kgo.Record{Key: key, Value: []byte(`{"order_id": 43}`)},
	).FirstErr())

	cmd := command(t, database, buildProgram(t, readmeProgram(t)))
	cmd.Env = append(cmd.Env, "KAFKA_BROKERS="+strings.Join(cluster.ListenAddrs(), ", "))
	cmd.Stderr = os.Stderr
	require.NoError(t, cmd.Start())

	// The records share a key, so order 43 is updated last.
	var updates string
	testkit.Await(t, "the update of order 43", func() bool {
		err := b.pool.QueryRow(t.Context(), `SELECT string_agg(id || ' ' || status, ', ' ORDER BY id) FROM updates`).Scan(&updates)
		return err == nil && strings.Contains(updates, "43")
	})
	require.Equal(t, "42 PAID, 43 PAID", updates)

	require.NoError(t, cmd.Process.Signal(syscall.SIGTERM))
	require.NoError(t, cmd.Wait())
}

func readmeProgram(t *testing.T) string {
	t.Helper()
	snippets := blocks(read(t, "README.md"), "go")
	require.Len(t, snippets, 1)
	return snippets[0]
}

// scripts/install.sh sets this flag to a module that has installed Semel.
var moduleFlag = flag.String("module", ".", "the folder of the module in which the manual's programs are built")

func buildProgram(t *testing.T, source string) string {
	t.Helper()
	program := filepath.Join(t.TempDir(), "program")
	require.NoError(t, os.WriteFile(program+".go", []byte(source), 0o600))
	out, err := command(t, "", "go", "build", "-C", *moduleFlag, "-o", program, program+".go").CombinedOutput()
	require.NoError(t, err, "%s", out)
	return program
}
