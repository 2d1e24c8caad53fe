package doctor_test

import (
	"os"
	"regexp"
	"testing"

	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/internal/operator/doctor"
	"github.com/semel-go/semel/internal/testkit/services"
)

func TestConnection(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	manual, err := os.ReadFile("../../../docs/operating/failover.md")
	require.NoError(t, err)
	const (
		timeouts  = " connect_timeout=2 pool_ping_timeout=2s"
		noAttrs   = "target_session_attrs is not read-write"
		noConnect = "connect_timeout is not set"
		noPing    = "pool_ping_timeout is not set"
		fine      = "it finds the current primary, even if a host is unresponsive"
	)
	tests := []struct {
		name, text string
		want       []string
	}{
		{name: "Documented", text: string(regexp.MustCompile(`postgres://app@db1[^\s']+`).Find(manual)), want: []string{fine}},
		{name: "OneHost", text: "host=a sslmode=prefer"},
		{name: "TwoHosts", text: "host=a,b", want: []string{noAttrs, noConnect, noPing}},
		{name: "TwoPorts", text: "host=a,a port=1,2" + timeouts, want: []string{noAttrs}},
		{name: "PrimaryMayBeReadOnly", text: "host=a,b target_session_attrs=primary" + timeouts, want: []string{noAttrs}},
		{name: "NameThatMoves", text: "host=a target_session_attrs=read-write", want: []string{noConnect, noPing}},
		{
			name: "LongTimeouts", text: "host=a,b target_session_attrs=read-write connect_timeout=30 pool_ping_timeout=1m",
			want: []string{"connect_timeout is 30s", "pool_ping_timeout is 1m0s"},
		},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()

			config, err := pgxpool.ParseConfig(tt.text)
			require.NoError(t, err)
			var found []string
			for _, f := range doctor.Connection(config) {
				found = append(found, f.Found)
			}
			require.Equal(t, tt.want, found)
		})
	}
}
