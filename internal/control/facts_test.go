package control_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/internal/control"
	"github.com/semel-go/semel/transports/memory"
)

// checkingSource is a source with a start check.
type checkingSource struct {
	handler.Source
	control.Description
}

// Users wrap sources. A wrapper that embeds its source shows the facts that still hold for it.
func TestFactsOf(t *testing.T) {
	t.Parallel()

	places := []control.Place{{Name: "orders"}}
	src := &checkingSource{}
	src.Description = control.Describe(src, control.Facts{Places: places, ChecksStart: true})
	type uncomparable struct {
		*checkingSource
		_ func()
	}
	tests := []struct {
		name string
		src  handler.Source
		want control.Facts
	}{
		{name: "Source", src: src, want: control.Facts{Places: places, ChecksStart: true}},
		{name: "EmbeddedSource", src: uncomparable{checkingSource: src}, want: control.Facts{Places: places}},
		{name: "EmbeddedInterface", src: struct{ handler.Source }{src}},
		{name: "EmbeddedNil", src: struct{ *checkingSource }{}},
		{name: "EmbeddedNilInMemory", src: struct{ *memory.Source }{}, want: control.Facts{InMemory: true}},
		{name: "WithoutConstructor", src: &checkingSource{}},
		{name: "NoSource"},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()

			require.Equal(t, tt.want, control.FactsOf(tt.src))
		})
	}
}
