package dlq

import (
	"context"
	"errors"
	"fmt"

	"github.com/jackc/pgx/v5"

	"github.com/semel-go/semel/internal/msgrow"
	"github.com/semel-go/semel/internal/postgres/pgscan"
)

// ErrNotFound is returned by [Store.Load] when there is no such dead letter.
var ErrNotFound = errors.New("no such dead letter")

// Load returns a dead letter with its original message. The error wraps
// [ErrNotFound] for an unknown id, and [handler.ErrCodec] if the store's codec
// cannot decode the payload. A store without a codec returns an encoded payload
// unchanged and sets [Letter.Encoded].
func (s Store) Load(ctx context.Context, q Querier, id int64) (*Letter, error) {
	l, err := pgscan.One(ctx, q, decode, s.queries().sql("load"), id)
	if errors.Is(err, pgx.ErrNoRows) {
		return nil, fmt.Errorf("load dead letter %d: %w", id, ErrNotFound)
	}
	if err != nil {
		return nil, fmt.Errorf("load dead letter %d: %w", id, err)
	}
	if l.Encoded && s.codec != nil {
		stored := msgrow.Payload{Bytes: l.Message.Payload, KeyID: l.KeyID, Encoded: true}
		l.Message.Payload, err = stored.Decode(ctx, s.codec)
		if err != nil {
			return nil, fmt.Errorf("load dead letter %d: %w", id, err)
		}
		l.Encoded = false
	}
	return &l, nil
}

// LoadMany returns many dead letters in one round trip, by their id. It omits a dead letter that is unknown,
// is encoded, or has a payload above maxBytes. Read those with [Store.Load].
func (s Store) LoadMany(ctx context.Context, q Querier, maxBytes int, ids ...int64) (map[int64]*Letter, error) {
	letters, err := pgscan.All(ctx, q, decode, s.queries().sql("load_many"), ids, maxBytes)
	if err != nil {
		return nil, fmt.Errorf("load %d dead letters: %w", len(ids), err)
	}
	byID := make(map[int64]*Letter, len(letters))
	for _, l := range letters {
		if !l.Encoded {
			byID[l.ID] = &l
		}
	}
	return byID, nil
}
