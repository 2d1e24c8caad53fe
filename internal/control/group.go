package control

import "context"

// groupKey is an alias of an unnamed type, so the module telemetry/otel can declare the identical context
// key. That module cannot call [Group], because it also builds with releases of Semel that lack this file.
// Never change the type.
type groupKey = struct{ SemelConsumerGroup struct{} }

// WithGroup names the Kafka group of the messages that are delivered or traced with the
// returned context. An empty name hides the group of ctx.
func WithGroup(ctx context.Context, group string) context.Context {
	return context.WithValue(ctx, groupKey{}, group)
}

// Group returns the name that [WithGroup] has set, or "".
func Group(ctx context.Context) string {
	group, _ := ctx.Value(groupKey{}).(string)
	return group
}
