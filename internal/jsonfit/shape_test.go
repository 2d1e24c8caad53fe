//go:build go1.27 && goexperiment.jsonv2

package jsonfit_test

import (
	"encoding/json"
	"encoding/json/jsontext"
	"reflect"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/internal/jsonfit"
)

// streamed decodes itself with the method that encoding/json calls since Go 1.27.
type streamed struct{ text string }

func (s *streamed) UnmarshalJSONFrom(d *jsontext.Decoder) error {
	value, err := d.ReadValue()
	s.text = string(value)
	return err
}

// lookalike has a method of that name, which encoding/json does not call.
type lookalike struct{ text string }

func (l *lookalike) UnmarshalJSONFrom(d *json.Decoder) error { return d.Decode(&l.text) }

// A type has only unexported fields, and fills them in UnmarshalJSONFrom. It is accepted at the start, and
// takes any keys.
func TestNewTarget_UnmarshalJSONFrom(t *testing.T) {
	t.Parallel()

	payload := []byte(`{"cents":1}`)
	var value streamed
	require.NoError(t, json.Unmarshal(payload, &value))
	require.JSONEq(t, string(payload), value.text)

	target, err := jsonfit.NewTarget(reflect.TypeFor[streamed]())
	require.NoError(t, err)
	require.NoError(t, target.Check(payload, reflect.ValueOf(value)))

	_, err = jsonfit.NewTarget(reflect.TypeFor[[]*streamed]())
	require.NoError(t, err)
	_, err = jsonfit.NewTarget(reflect.TypeFor[lookalike]())
	require.ErrorContains(t, err, "JSON can set no field")
}
