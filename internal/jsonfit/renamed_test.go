package jsonfit_test

import (
	"encoding/json"
	"reflect"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/internal/jsonfit"
)

type category struct {
	Name     string
	Children []category
	ByName   map[string]*category
	Pair     [2]*category
}

// The check passes a payload of over 100 KB without decoding it again, and so allocates nothing for its values.
func TestRenamed_DoesNotAllocate(t *testing.T) {
	target, err := jsonfit.NewTarget(reflect.TypeFor[category]())
	require.NoError(t, err)
	payload, err := json.Marshal(category{Children: make([]category, 2000)})
	require.NoError(t, err)
	require.Greater(t, len(payload), 100_000)

	allocations := testing.AllocsPerRun(3, func() { target.Renamed(payload) })

	require.Less(t, allocations, 3.0)
}

// The check accepts any valid JSON, also if it has another shape than the type. What the type itself writes is
// never a rename, and a payload with only known keys passes every check.
func FuzzRenamed(f *testing.F) {
	for _, seed := range []string{
		`{"Name": "a", "x": 1}`, `{"Children": [1, {"ByName": {"a": []}}], "Pair": [{}, null, {}]}`, `[]`, ` 1 `, `{"\u004eame": ""}`,
		`null`, "{\"Name\": \"\xff\"}", `{"x": 1}`, `{"Name": "a", "specversion": "1.0", "data": 1}`,
	} {
		f.Add([]byte(seed))
	}
	target, err := jsonfit.NewTarget(reflect.TypeFor[category]())
	require.NoError(f, err)

	f.Fuzz(func(t *testing.T, payload []byte) {
		if !json.Valid(payload) {
			return
		}
		_, isRenamed := target.Renamed(payload)

		var value category
		if json.Unmarshal(payload, &value) == nil && target.HasOnlyKnownKeys(payload) {
			require.NoError(t, target.Check(payload, reflect.ValueOf(value)))
			require.False(t, isRenamed)
		}

		written, err := json.Marshal(value)
		require.NoError(t, err)
		missingKey, isRenamed := target.Renamed(written)
		require.False(t, isRenamed)
		require.Empty(t, missingKey)
	})
}
