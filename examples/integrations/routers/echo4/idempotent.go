// Package echo4 runs handlers of Echo v4 once for each idempotency key.
//
//	scope := Scope(func(c echo.Context) string { return c.Get("account").(string) })
//	keys, err := idempotency.New(pool, "shop", idempotency.Config{Scope: scope})
//	router.POST("/orders", Idempotent(keys, createOrder), login)
package echo4

import (
	"context"
	"net/http"

	"github.com/jackc/pgx/v5"
	"github.com/labstack/echo/v4"

	"github.com/semel-go/semel/idempotency"
)

// Idempotent is [idempotency.Keys.Handler] for Echo.
//
// An error of h rolls back, and your HTTPErrorHandler writes its response. Your middleware
// sees that response and no error, so that the error is not answered twice.
func Idempotent(keys *idempotency.Keys, h func(echo.Context, pgx.Tx) error) echo.HandlerFunc {
	return func(c echo.Context) error {
		response, request := c.Response(), c.Request()
		run := func(w http.ResponseWriter, r *http.Request, tx pgx.Tx) error {
			defer c.SetResponse(response)
			defer c.SetRequest(request)
			c.SetResponse(echo.NewResponse(w, c.Echo()))
			c.SetRequest(r)
			err := h(c, tx)
			if err != nil {
				c.Error(err)
			}
			return err
		}
		r := request.WithContext(context.WithValue(request.Context(), contextKey{}, c))
		r.Pattern = r.Method + " " + c.Path() // names the route for operators
		keys.Handler(run).ServeHTTP(response, r)
		return nil
	}
}

type contextKey struct{}

// Scope returns an [idempotency.Config.Scope] for the routes of [Idempotent].
func Scope(accountOf func(echo.Context) string) func(*http.Request) string {
	return func(r *http.Request) string { return accountOf(r.Context().Value(contextKey{}).(echo.Context)) }
}
