package semel_test

import (
	"context"
	"errors"
	"net"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/internal/testkit"
	"github.com/semel-go/semel/internal/testkit/services"
)

// useNew2 gives the service a pool from pgxpool.New2.
func (b *testBundle) useNew2(t *testing.T, url string, options pgxpool.Options) {
	t.Helper()
	options.MaxConns = defaultConns
	pool, err := pgxpool.New2(context.Background(), url, options)
	require.NoError(t, err)
	t.Cleanup(pool.Close)
	b.pool = pool
}

// The pool was busy during a readiness probe. The process panicked when it opened a
// temporary connection, because pgxpool.NewWithConfig refuses the settings of such a pool.
func TestNew2_ReadyWithABusyPool(t *testing.T) {
	t.Parallel()

	b := setup(t)
	b.cfg.Consumers[0].Config.StatementTimeout, b.cfg.Relays[0].Config.StatementTimeout = time.Hour, time.Hour
	b.useNew2(t, services.Postgres(t), pgxpool.Options{MinConns: new(int32(2)), MinIdleConns: new(int32(2))})
	r := b.start(t)
	defer b.holdPool(t)()

	r.awaitReady(t)
}

// Such a pool reports a failed connection with another type of error. The start must
// still tell an outage, for which it waits, from a mistake in the settings.
func TestNew2_StartCannotConnect(t *testing.T) {
	t.Parallel()

	tests := []struct{ name, settings, refusal, wantErr string }{
		{name: "NoTunnel"},
		{name: "NotAccepting", refusal: "55000"},
		{name: "WrongPassword", refusal: "28P01", wantErr: "28P01"},
		{name: "UnknownSetting", settings: "search_path=shop", wantErr: "search_path"},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()

			b := setup(t)
			var options pgxpool.Options
			options.Connection.DialFunc = func(context.Context, string, string) (net.Conn, error) {
				if tt.refusal == "" {
					return nil, errors.New("the tunnel is down")
				}
				return refusingServer(tt.refusal), nil
			}
			b.useNew2(t, "host=127.0.0.1 user=shop sslmode=disable "+tt.settings, options)
			service := b.newService(t)
			ctx, cancel := context.WithCancel(t.Context())
			defer cancel()
			done := make(chan error, 1)

			go func() { done <- service.Run(ctx) }()

			testkit.Await(t, "a failed start", func() bool { return len(done) > 0 || b.log.Has("service is waiting for the database") })
			cancel()
			if tt.wantErr == "" {
				require.NoError(t, <-done)
			} else {
				require.ErrorContains(t, <-done, tt.wantErr)
			}
		})
	}
}
