package blame

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestBlame(t *testing.T) {
	t.Parallel()

	// Each word is an attempt of an event: + is confirmed, - and ! are two symptoms.
	tests := []struct {
		name, attempts string
		want           bool // for the last attempt
	}{
		{"NothingConfirmed", "a- a- a- a- a-", false},
		{"ConfirmedEarlier", "x+ a- a-", false},
		{"Passed", "a- x+ a-", true},
		{"PassedThenSilence", "a- b- c- x+ a- b- c- a-", true},
		{"PassedThenOutage", "a- x+ a- b- c- d- a-", false},
		{"OtherSymptom", "a- x+ a! a!", false},
		{"TwoOutages", "a- b- b+ x+ a- a-", false},
		{"PassedAfterOutage", "a- b- b+ a- x+ a-", true},
		{"UnrelatedRecovery", "a- x+ b- b+ a-", true},
		{"CausesOutages", "a- b- b+ a- c- c+ a- d- d+ a-", true},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()

			var b Judge
			var got bool
			histories := map[byte]*History{}
			for word := range strings.FieldsSeq(tt.attempts) {
				name, answer := word[0], word[1]
				if answer == '+' {
					b.Confirm(histories[name], b.Ticket())
					continue
				}
				if histories[name] == nil {
					histories[name] = &History{}
				}
				got = b.fail(histories[name], b.Ticket(), int(answer))
				if !got {
					h := histories[name]
					b.doubt(h, h.first == h.last)
				}
			}
			require.Equal(t, tt.want, got)
		})
	}
}
