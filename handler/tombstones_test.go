package handler_test

import (
	"context"
	"errors"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/internal/brokers/producers"
)

func TestTombstones(t *testing.T) {
	t.Parallel()

	named := func(name string) handler.Func {
		return func(context.Context, pgx.Tx, *handler.Message) error { return errors.New(name) }
	}
	h := handler.Chain(named("next"), handler.Tombstones(named("deleted")))
	for name, tt := range map[string]struct {
		msg  handler.Message
		want string
	}{
		"Tombstone":           {handler.Message{}, "deleted"},
		"EmptyPayload":        {handler.Message{Payload: []byte{}}, "next"},
		"TimerWithoutPayload": {handler.Message{Origin: handler.Origin{Transport: producers.Timer}}, "next"},
	} {
		require.EqualError(t, h(t.Context(), nil, &tt.msg), tt.want, name)
	}
	require.Panics(t, func() { handler.Tombstones(nil) })
}
