package manual_test

import (
	"context"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/examples/manual"
	"github.com/semel-go/semel/handler"
)

func TestUnwrapConnect(t *testing.T) {
	t.Parallel()

	var cents int
	h := manual.UnwrapConnect(handler.JSON(func(_ context.Context, _ pgx.Tx, booking struct{ Cents int }, _ *handler.Message) error {
		cents += booking.Cents
		return nil
	}))
	for _, payload := range []string{
		`{"schema": {"type": "struct"}, "payload": {"cents": 1}}`,
		`{"schema": {"type": "string"}, "payload": "{\"cents\": 10}"}`,
		`{"schema": null, "payload": {"cents": 100}}`,
		`{"cents": 1000, "payload": "no envelope"}`,
	} {
		require.NoError(t, h(t.Context(), nil, &handler.Message{Payload: []byte(payload)}))
	}

	require.Equal(t, 1111, cents)
	require.ErrorIs(t, h(t.Context(), nil, &handler.Message{Payload: []byte(`{"schema": {}, "payload": null}`)}), handler.ErrUndecodable)
}
