package request_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/internal/provider/request"
)

func TestPlan(t *testing.T) {
	t.Parallel()

	var (
		leaves   = request.Wait{Slot: request.NoWait, Limit: request.NoSleep}
		short    = request.Wait{Slot: request.ShortWait, Limit: request.FullSleep}
		full     = request.Wait{Slot: request.FullWait, Limit: request.FullSleep}
		ifBrief  = request.Wait{Slot: request.FullWait, Limit: request.SleepIfBrief}
		mustSend = request.Wait{Slot: request.MustSend, Limit: request.FullSleep}
	)
	tests := []struct {
		name    string
		request request.Situation
		want    request.Wait
	}{
		{"Outside", request.Situation{From: request.Outside}, full},
		{"HandlerWithALine", request.Situation{From: request.Handler, CanJoinLine: true}, leaves},
		{"HandlerWithoutALine", request.Situation{From: request.Handler}, short},
		{"HandlerAfterAMail", request.Situation{From: request.Handler, CanJoinLine: true, WouldRepeat: true}, ifBrief},
		{"HandlerAfterAMailWithoutALine", request.Situation{From: request.Handler, WouldRepeat: true}, full},
		{"CallWithALine", request.Situation{From: request.FirstOfCall, CanJoinLine: true, IsBrief: true}, leaves},
		{"CallWithoutALine", request.Situation{From: request.FirstOfCall}, short},
		{"CallAfterAMailInABriefLimit", request.Situation{From: request.FirstOfCall, CanJoinLine: true, WouldRepeat: true, IsBrief: true}, short},
		{"CallAfterAMailInALongLimit", request.Situation{From: request.FirstOfCall, CanJoinLine: true, WouldRepeat: true}, leaves},
		{"CallAfterItsLookup", request.Situation{From: request.LaterInCall, CanJoinLine: true}, leaves},
		{"CallAfterItsLookupWithoutALine", request.Situation{From: request.LaterInCall}, mustSend},
		{"CallAfterItsWrite", request.Situation{From: request.LaterInCall, CanJoinLine: true, WouldRepeat: true}, mustSend},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()

			require.Equal(t, tt.want, request.Plan(tt.request))
		})
	}
}
