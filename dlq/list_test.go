package dlq_test

import (
	"encoding/json"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/dlq"
)

// A job stores the JSON of its filter, and its form carries a hash of that. A filter that
// fcb38e73 could express keeps its text.
func TestFilter_KeepsItsStoredForm(t *testing.T) {
	t.Parallel()

	text, err := json.Marshal(dlq.Filter{Consumer: "shipping", Limit: 5})

	require.NoError(t, err)
	const released = `{"Consumer":"shipping","State":"","Reason":"","Type":"","Owner":"","Unowned":false,"Limit":5,` +
		`"Before":0,"Group":"","OldestFirst":false,"After":0}`
	require.Equal(t, released, string(text)) //nolint:testifylint // the hash depends on each byte
}

func TestStore_GroupExcludesASearch(t *testing.T) {
	t.Parallel()

	_, err := dlq.Store{}.List(t.Context(), nil, dlq.Filter{Group: "00000000002a", Key: "cus_1"})

	require.ErrorContains(t, err, "a filter with a Group cannot have Key")
}
