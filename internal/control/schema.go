package control

import (
	"context"
	"fmt"
	"strconv"

	"github.com/semel-go/semel/schema"
)

// InSchema is the context of user code whose consumer or API has its tables in Schema.
// Its owner holds it by value, which saves an allocation.
type InSchema struct {
	context.Context //nolint:containedctx // this type is a context

	Schema string
}

type schemaKey struct{}

// Value implements [context.Context].
func (s *InSchema) Value(key any) any {
	if key == (schemaKey{}) {
		return s
	}
	return s.Context.Value(key)
}

// SchemaOf returns the schema of the consumer or API whose handler has ctx. It reports false outside a handler.
func SchemaOf(ctx context.Context) (name string, ok bool) {
	own, ok := ctx.Value(schemaKey{}).(*InSchema)
	if !ok {
		return "", false
	}
	return own.Schema, true
}

// CheckUnnamedSchema is called by a part that names no schema, and so uses the default one. It returns an error if
// ctx belongs to a handler in another schema. The default schema may then be another service's or be shared by tenants.
// The refusal fails the attempt, even if the handler ignores the error.
//
// usage shows how to name a schema, with %s for the name. beforeMoving says what the handler's schema needs first.
func CheckUnnamedSchema(ctx context.Context, usage, beforeMoving string) error {
	own, ok := SchemaOf(ctx)
	if !ok || own == schema.Default {
		return nil
	}
	return RefuseStatement(ctx, fmt.Errorf("no schema is named, and the handler's schema %q is not the default: write %s to keep using the default schema, or %s %s",
		own, fmt.Sprintf(usage, "schema.Default"), fmt.Sprintf(usage, strconv.Quote(own)), beforeMoving))
}
