package twopass

import "context"

type entityKey struct{}

// WithEntityCheck returns a context under which the version guard of package dedup passes each message's
// entity, such as an order, to check. The guard skips a message if it has seen a newer version of that entity.
//
// The inbox uses check to warn if the guard takes an SQS message group for the entity. One group may hold the
// messages of many orders, and a high version of one order would then make the guard skip those of the others.
func WithEntityCheck(ctx context.Context, check func(entity []byte)) context.Context {
	return context.WithValue(ctx, entityKey{}, check)
}

// NoteEntity passes a guard's entity to the function of [WithEntityCheck], if there is one.
func NoteEntity(ctx context.Context, entity []byte) {
	if check, ok := ctx.Value(entityKey{}).(func([]byte)); ok {
		check(entity)
	}
}
