package calls_test

import (
	"context"
	"net/http"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/breaker/httpbreaker"
	"github.com/semel-go/semel/dedup/calls"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
)

func nothingHasEffect(*http.Request) bool { return false }

// A provider without keys gets a request on a reused connection, and its response is lost or a 503. Even a GET may
// have done the work, so neither net/http nor the ledger sends it again, unless HasEffect clears it.
func TestDo_RepeatsOnlyHarmlessRequests(t *testing.T) {
	t.Parallel()

	unknown := tally{Effects: 1, Letters: 1, Unknown: 1}
	for name, tt := range map[string]struct {
		request   string
		hasEffect func(*http.Request) bool
		ownClient bool
		status    int
		want      tally
	}{
		"LostGET":            {request: "GET /book", want: unknown},
		"LostHEAD":           {request: "HEAD /book", want: unknown},
		"LostGETOfOwnClient": {request: "GET /book", ownClient: true, want: unknown},
		"LostGETWithEffect":  {request: "GET /book", hasEffect: func(*http.Request) bool { return true }, want: unknown},
		"FailedPOST":         {request: "POST /book", status: http.StatusServiceUnavailable, want: unknown},
		"HarmlessGET":        {request: "GET /book", hasEffect: nothingHasEffect, status: http.StatusServiceUnavailable, want: tally{Effects: 2}},
		"HarmlessPOST":       {request: "POST /book", hasEffect: nothingHasEffect, status: http.StatusServiceUnavailable, want: tally{Effects: 2}},
		"HarmlessLimited":    {request: "POST /book", hasEffect: nothingHasEffect, status: http.StatusTooManyRequests, want: tally{Effects: 2}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()

			c := newCarrier(t)
			c.script = []int{http.StatusOK, tt.status}
			client := c.transport(t, httpbreaker.Config{HasEffect: tt.hasEffect}).Client()
			if tt.ownClient {
				client = &http.Client{Transport: &http.Transport{}}
				t.Cleanup(client.CloseIdleConnections)
			}
			c.consume(t, c.booking(c.sender(client, tt.request, false), noKeys()), inbox.Config{})
			c.play(t, 1) // leaves an idle connection

			require.Equal(t, tt.want, c.play(t, 1))
		})
	}
}

// A harmless request fails after a write of the same call. That write must not be repeated.
func TestDo_HarmlessRequestFailsAfterAWrite(t *testing.T) {
	t.Parallel()

	c := newCarrier(t)
	c.script = []int{http.StatusOK, http.StatusServiceUnavailable}
	client := c.transport(t, httpbreaker.Config{HasEffect: func(r *http.Request) bool { return r.URL.Path == "/book" }}).Client()
	c.consume(t, c.booking(inTurn(c.sender(client, "POST /book", false), c.sender(client, "POST /quote", false)), noKeys()), inbox.Config{})

	require.Equal(t, tally{Letters: 1, Unknown: 1}, c.play(t, 1))
}

// inTurn returns a function that calls each of sends, until one fails.
func inTurn(sends ...sendParcel) sendParcel {
	return func(ctx context.Context, key string, p parcel) (result []byte, err error) {
		for _, send := range sends {
			if result, err = send(ctx, key, p); err != nil {
				break
			}
		}
		return result, err
	}
}

// A process has died during its request, so the ledger does not know whether that had the key. The repeat must show
// the key before its first write, wherever the ledger can see it.
func TestDo_RepeatAfterACrashNeedsTheKey(t *testing.T) {
	t.Parallel()

	const (
		died            = `lease_owner = gen_random_uuid(), lease_until = now(), error = NULL`
		diedInTheRepeat = `lease_owner = gen_random_uuid(), lease_until = now()`
		failed          = `lease_owner = NULL`
	)
	keyless, keyed := [2]bool{false, false}, [2]bool{true, true}
	for name, tt := range map[string]struct {
		earlier   string
		hasKey    [2]bool // of the function's two requests
		cfg       httpbreaker.Config
		keyInBody bool
		isHeld    bool
	}{
		"Keyless":             {earlier: died, hasKey: keyless, isHeld: true},
		"DiedInTheRepeat":     {earlier: diedInTheRepeat, hasKey: keyless, isHeld: true},
		"UnsentTryInBetween":  {earlier: `error = 'open; last error of the call: none was recorded, probably because the process died during the call'`, hasKey: keyless, isHeld: true},
		"KeylessBeforeKeyed":  {earlier: died, hasKey: [2]bool{false, true}, isHeld: true},
		"HarmlessBeforeKeyed": {earlier: died, hasKey: [2]bool{false, true}, cfg: httpbreaker.Config{HasEffect: func(r *http.Request) bool { return r.URL.Path == "/book" }}},
		"KeylessAfterKeyed":   {earlier: died, hasKey: [2]bool{true, false}},
		"Keyed":               {earlier: died, hasKey: keyed},
		"KeyInBody":           {earlier: died, hasKey: keyless, keyInBody: true},
		"CustomBase":          {earlier: died, hasKey: keyless, cfg: httpbreaker.Config{Base: &http.Transport{}}},
		"WithoutACrash":       {earlier: failed, hasKey: [2]bool{false, true}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()

			b, c := setup(t), newCarrier(t)
			o := calls.Options{KeyTTL: hour, KeyInBody: tt.keyInBody}
			b.provider.fails = []error{errReset}
			_, err := b.do(t, o)
			require.Error(t, err)
			b.exec(t, `UPDATE calls SET `+tt.earlier)
			client := c.transport(t, tt.cfg).Client()
			send := inTurn(c.sender(client, "POST /quote", tt.hasKey[0]), c.sender(client, "POST /book", tt.hasKey[1]))
			call := func(ctx context.Context, key string) ([]byte, error) { return send(ctx, key, parcel{"1"}) }

			_, err = b.doWith(t, call, o)

			if !tt.isHeld {
				require.NoError(t, err)
				return
			}
			require.ErrorContains(t, err, "no header has the idempotency key")
			_, err = b.doWith(t, call, o)
			require.ErrorIs(t, err, handler.ErrCallUnknown)
			require.Empty(t, c.received())
		})
	}
}
