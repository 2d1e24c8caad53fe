package twopass

import "context"

type entityKey struct{}

// WithEntityCheck lets the engine see the entity under which a version guard compares a message.
func WithEntityCheck(ctx context.Context, check func(entity []byte)) context.Context {
	return context.WithValue(ctx, entityKey{}, check)
}

// NoteEntity passes a guard's entity to the function of [WithEntityCheck], if there is one.
func NoteEntity(ctx context.Context, entity []byte) {
	if check, ok := ctx.Value(entityKey{}).(func([]byte)); ok {
		check(entity)
	}
}
