package manual

import (
	"net/http"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel"
	"github.com/semel-go/semel/inbox/inboxtest"
)

// The provider's first response to each refund is lost, and one commit fails. The README's
// handler still makes each refund once, and saves it once.
func TestRefundHandler_RefundsOnce(t *testing.T) {
	t.Parallel()

	db := database(t, `CREATE TABLE refunds (id text, order_id bigint)`)
	psp := newFakePSP(t, func(string) pspResponse { return pspResponse{http.StatusOK, `{"id": "re_1"}`} })
	psp.losesResponses.Store(true)
	failCommits(t, db, 1, "refunds", "true")
	h, err := refundHandler(db.Pool, psp.URL)
	require.NoError(t, err)
	consumer := semel.Consumer{Name: "refunds", Handler: h}

	inboxtest.Deliver(t, db, consumer, Refund{OrderID: 42, Cents: 1999})
	inboxtest.Deliver(t, db, consumer, Refund{OrderID: 43, Cents: 500})
	inboxtest.Advance(t, db, 0, consumer)

	require.Equal(t, []string{`/refunds {"order_id":42,"cents":1999}`, `/refunds {"order_id":43,"cents":500}`}, psp.requests())
	require.Equal(t, 1, countRows(t, db.Pool, `refunds WHERE id = 're_1' AND order_id = 42`))
	require.Equal(t, 1, countRows(t, db.Pool, `refunds WHERE id = 're_1' AND order_id = 43`))
}
