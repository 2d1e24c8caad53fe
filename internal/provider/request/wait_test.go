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
		request request.Request
		want    request.Wait
	}{
		{"Outside", request.Request{From: request.Outside}, full},
		{"HandlerWithALine", request.Request{From: request.Handler, CanLeave: true}, leaves},
		{"HandlerWithoutALine", request.Request{From: request.Handler}, short},
		{"HandlerAfterAMail", request.Request{From: request.Handler, CanLeave: true, HasSent: true}, ifBrief},
		{"HandlerAfterAMailWithoutALine", request.Request{From: request.Handler, HasSent: true}, full},
		{"CallWithALine", request.Request{From: request.FirstOfCall, CanLeave: true, IsBrief: true}, leaves},
		{"CallWithoutALine", request.Request{From: request.FirstOfCall}, short},
		{"CallAfterAMailInABriefLimit", request.Request{From: request.FirstOfCall, CanLeave: true, HasSent: true, IsBrief: true}, short},
		{"CallAfterAMailInALongLimit", request.Request{From: request.FirstOfCall, CanLeave: true, HasSent: true}, leaves},
		{"CallAfterItsLookup", request.Request{From: request.LaterInCall, CanLeave: true}, leaves},
		{"CallAfterItsLookupWithoutALine", request.Request{From: request.LaterInCall}, mustSend},
		{"CallAfterItsWrite", request.Request{From: request.LaterInCall, CanLeave: true, HasSent: true}, mustSend},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()

			require.Equal(t, tt.want, request.Plan(tt.request))
		})
	}
}
