package archive

import (
	"bytes"
	"testing"

	"github.com/stretchr/testify/require"
)

func seal(object []byte) []byte { return withChecksum(bytes.Clone(object)) }

func lineError(line []byte) error {
	_, err := readLine(line)
	return err
}

// Lines of pending events and lines with unknown fields are rejected.
func TestReadLine(t *testing.T) {
	t.Parallel()

	tests := []struct{ name, object, want string }{
		{name: "Pending", object: `{"seq":1,"id":"0191e2a0-0000-7abc-8000-0123456789ab"}`, want: "still to be published"},
		{name: "Newer", object: `{"seq":1,"published_at":"2026-11-30T10:00:00.000000Z","colour":"red"}`, want: `unknown field "colour"`},
		{name: "Blob", object: `{"payload":{"text":"a","base64":"YQ=="}}`, want: "either text or base64"},
		{name: "Time", object: `{"published_at":"yesterday"}`, want: "yesterday"},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()

			require.ErrorContains(t, lineError(seal([]byte(tt.object))), tt.want)
			require.ErrorContains(t, lineError([]byte(tt.object)), "checksum")
		})
	}
	require.ErrorContains(t, lineError(nil), "truncated")
	require.NoError(t, lineError(seal([]byte(`{"seq":1,"published_at":"2026-11-30T10:00:00.000000Z"}`))))
}

func FuzzReadLine(f *testing.F) {
	f.Add([]byte(`{"seq":1,"id":"0191e2a0-0000-7abc-8000-0123456789ab","published_at":"2026-11-30T10:00:00.000000Z","payload":{"text":"a"}}`))
	f.Add([]byte(`{"published_at":253402300800000000,"header_values":[null,{"base64":"AA=="}]}`))
	f.Fuzz(func(_ *testing.T, object []byte) {
		_ = lineError(object)
		if len(object) > 0 {
			_ = lineError(seal(object))
		}
	})
}
