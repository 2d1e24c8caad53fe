package rabbitmq

import (
	"testing"

	"github.com/stretchr/testify/require"
)

// The parser accepts only known formats of the broker's error text.
func TestInspection_Read(t *testing.T) {
	t.Parallel()

	const prefix = "PRECONDITION_FAILED - inequivalent arg 'x-expires' for queue 'q' in vhost '/': "
	tests := []struct {
		name   string
		reason string
		want   any
		err    error
	}{
		{name: "None", reason: prefix + "received the value 'a' of type 'longstr' but current is none"},
		{name: "Number", reason: prefix + "received none but current is the value '60000' of type 'signedint'", want: int64(60_000)},
		{name: "NumberOfUnknownType", reason: prefix + "received 'a' but current is '60000'", want: int64(60_000)},
		{name: "NumberAsText", reason: prefix + "received none but current is the value '60000' of type 'longstr'", want: "60000"},
		{name: "Bool", reason: prefix + "received none but current is the value 'true' of type 'bool'", want: true},
		{name: "Text", reason: prefix + "received '1' but current is 'dead'", want: "dead"},
		{name: "Empty", reason: prefix + "received '1' but current is ''", want: ""},
		{name: "TextWithDelimiters", reason: prefix + "received none but current is the value 'a' of type 'b' but current is none' of type 'longstr'", want: "a' of type 'b' but current is none"},

		{name: "WouldBeCreated", reason: "PRECONDITION_FAILED - invalid arg 'x-expires' for queue 'q' in vhost '/': {value_zero,0}", err: errNoQueue},
		{name: "WouldBeCreatedWithAnExchange", reason: "PRECONDITION_FAILED - invalid type 'signedint' for arg 'x-dead-letter-exchange' in queue 'q' in vhost '/'", err: errNoQueue},
		{name: "OtherQueue", reason: "PRECONDITION_FAILED - inequivalent arg 'x-expires' for queue 'p' in vhost '/': received '1' but current is none", err: errUnreadable},
		{name: "CutBeforeTheValue", reason: prefix + "received 'a very long val...", err: errUnreadable},
		{name: "CutInTheValue", reason: prefix + "received '1' but current is 'dea...", err: errUnreadable},
		{name: "CutInATypedValue", reason: prefix + "received none but current is the value 'dea...", err: errUnreadable},
		{name: "Float", reason: prefix + "received none but current is the value '1.5' of type 'double'", err: errUnreadable},
		{name: "OtherText", reason: "PRECONDITION_FAILED - no", err: errUnreadable},
		{name: "Nothing", err: errUnreadable},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()

			argument, value, err := newInspection(nil, "q").read(tt.reason)

			require.ErrorIs(t, err, tt.err)
			require.Equal(t, tt.want, value)
			if tt.err == nil {
				require.Equal(t, "x-expires", argument)
			}
		})
	}
}

// The reported limits depend on the broker's version.
func TestInspection_LimitsByVersion(t *testing.T) {
	t.Parallel()

	tests := []struct {
		name    string
		version int
		found   map[string]any
		want    []string
	}{
		{name: "QuorumByDefault", version: 4, found: map[string]any{argDeliveryLimit: nil}, want: []string{"x-delivery-limit=20 by default"}},
		{name: "QuorumByDefaultWithDeadLetterExchange", version: 4, found: map[string]any{argDeliveryLimit: nil, argDeadLetterExchange: "dead"}},
		{name: "QuorumUnlimited", version: 4, found: map[string]any{argDeliveryLimit: int64(-1)}},
		{name: "QuorumLimited", version: 4, found: map[string]any{argDeliveryLimit: int64(3)}, want: []string{"x-delivery-limit=3"}},
		{name: "QuorumBeforeFour", version: 3, found: map[string]any{argDeliveryLimit: nil}},
		{name: "Classic", version: 4, found: map[string]any{argMessageTTL: nil, argMaxLengthBytes: nil}},
		{name: "Stream", version: 4, found: map[string]any{argQueueType: "stream", argMaxLengthBytes: int64(1)}},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()

			inspection := newInspection(nil, "q")
			inspection.found = tt.found

			require.Equal(t, tt.want, inspection.limits(tt.version))
		})
	}
}
