// Package gin runs handlers of Gin once for each idempotency key.
//
//	scope := Scope(func(c *gin.Context) string { return c.GetString("account") })
//	keys, err := idempotency.New(pool, "shop", idempotency.Config{Scope: scope})
//	router.POST("/orders", login, Idempotent(keys, createOrder))
package gin

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"net"
	"net/http"

	"github.com/gin-gonic/gin"
	"github.com/jackc/pgx/v5"

	"github.com/semel-go/semel/idempotency"
)

// Idempotent is [idempotency.Keys.Handler] for Gin. The context for statements and
// events is c.Request.Context(), not c.
//
// An error in c.Errors rolls back like a returned one. Neither reaches your middleware, which
// would append a second response. So h itself writes the status of a refusal, such as 404.
//
// Make it the last handler of its route. After a deadlock or a serialization failure, h runs
// again, but c.Next does not. So the request fails if that run sets no status and writes nothing.
func Idempotent(keys *idempotency.Keys, h func(*gin.Context, pgx.Tx) error) gin.HandlerFunc {
	return func(c *gin.Context) {
		writer, request, earlier := c.Writer, c.Request, len(c.Errors)
		runs := 0
		run := func(w http.ResponseWriter, r *http.Request, tx pgx.Tx) error {
			defer func() { c.Writer, c.Request, c.Errors = writer, request, c.Errors[:earlier] }()
			buffer := &buffered{ResponseWriter: w, size: unwritten}
			c.Writer, c.Request = buffer, r
			runs++
			err := h(c, tx)
			if err == nil && runs > 1 && buffer.status == 0 && !buffer.Written() {
				err = errors.New("the handler ran again and gave no response: it must not rely on c.Next")
			}
			c.Writer.WriteHeaderNow()
			for _, noted := range c.Errors[earlier:] { // c.JSON reports its failure only here
				err = errors.Join(err, noted)
			}
			return err
		}
		r := request.WithContext(context.WithValue(request.Context(), contextKey{}, c))
		r.Pattern = r.Method + " " + c.FullPath() // names the route for operators
		keys.Handler(run).ServeHTTP(writer, r)
		if runs == 0 || writer.Status() >= http.StatusBadRequest { // no later handler may act on a repeat or a failure
			c.Abort()
		}
	}
}

type contextKey struct{}

// Scope returns an [idempotency.Config.Scope] for the routes of [Idempotent].
func Scope(accountOf func(*gin.Context) string) func(*http.Request) string {
	return func(r *http.Request) string { return accountOf(r.Context().Value(contextKey{}).(*gin.Context)) }
}

// unwritten is Gin's size of a response whose header can still change.
const unwritten = -1

// buffered is a [gin.ResponseWriter] without access to the client. It delays the status,
// because Gin sets that before the Content-Type.
type buffered struct {
	http.ResponseWriter
	status, size int
}

func (w *buffered) WriteHeader(status int) {
	if status > 0 && !w.Written() { // c.Redirect passes -1
		w.status = status
	}
}

func (w *buffered) WriteHeaderNow() {
	if !w.Written() {
		w.ResponseWriter.WriteHeader(w.Status())
		w.size = 0
	}
}

func (w *buffered) Write(p []byte) (int, error) {
	w.WriteHeaderNow()
	n, err := w.ResponseWriter.Write(p)
	w.size += n
	return n, err
}

func (w *buffered) WriteString(s string) (int, error) { return w.Write([]byte(s)) }
func (w *buffered) Status() int                       { return cmp.Or(w.status, http.StatusOK) }
func (w *buffered) Size() int                         { return w.size }
func (w *buffered) Written() bool                     { return w.size != unwritten }
func (w *buffered) Flush()                            { w.WriteHeaderNow() }
func (*buffered) CloseNotify() <-chan bool            { return nil }
func (*buffered) Pusher() http.Pusher                 { return nil }

func (*buffered) Hijack() (net.Conn, *bufio.ReadWriter, error) {
	return nil, nil, http.ErrNotSupported
}
