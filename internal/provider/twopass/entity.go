package twopass

import "context"

type entityKey struct{}

// WithEntityCheck returns a context under which the version guard of package dedup reports to check. That
// guard skips a message if it has seen a newer version of the same entity, such as an order. The inbox
// uses check to warn if the entity is an SQS group, which different keys may share.
func WithEntityCheck(ctx context.Context, check func(entity []byte)) context.Context {
	return context.WithValue(ctx, entityKey{}, check)
}

// NoteEntity passes a guard's entity to the function of [WithEntityCheck], if there is one.
func NoteEntity(ctx context.Context, entity []byte) {
	if check, ok := ctx.Value(entityKey{}).(func([]byte)); ok {
		check(entity)
	}
}
