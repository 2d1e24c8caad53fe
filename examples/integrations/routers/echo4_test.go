package routers_test

import (
	"net/http"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/labstack/echo/v4"
	"github.com/labstack/echo/v4/middleware"

	"github.com/semel-go/semel/examples/integrations/routers/echo4"
)

func TestEcho4(t *testing.T) {
	t.Parallel()

	runScenarios(t, func(t *testing.T, s *shop) http.Handler {
		t.Helper()
		router := echo.New()
		router.Logger.SetOutput(t.Output())
		logger := middleware.RequestLoggerWithConfig(middleware.RequestLoggerConfig{
			LogStatus: true, HandleError: true,
			LogValuesFunc: func(_ echo.Context, v middleware.RequestLoggerValues) error {
				s.logged <- v.Status
				return nil
			},
		})
		login := middleware.BasicAuth(func(user, password string, c echo.Context) (bool, error) {
			c.Set("account", user)
			return password == "secret", nil
		})
		csrf := middleware.CSRFWithConfig(middleware.CSRFConfig{TokenLookup: "header:Token,form:token"})
		router.Use(logger, middleware.Recover(), middleware.RequestID(), middleware.Gzip(), login, csrf)

		keys := s.keys(t, echo4.Scope(func(c echo.Context) string { return c.Get("account").(string) }))
		router.POST("/orders/:action", echo4.Idempotent(keys, func(c echo.Context, tx pgx.Tx) error {
			var o order
			if err := c.Bind(&o); err != nil {
				return err
			}
			if err := o.insert(c.Request().Context(), tx); err != nil {
				return err
			}
			switch c.Param("action") {
			case "refuse":
				return echo.NewHTTPError(http.StatusTooManyRequests, "later")
			case "empty":
				return c.NoContent(http.StatusNoContent)
			case "redirect":
				return c.Redirect(http.StatusSeeOther, "/thanks")
			case "unencodable":
				return c.JSON(http.StatusCreated, func() {})
			}
			if err := c.JSON(http.StatusCreated, o); err != nil {
				return err
			}
			return s.finish(c.Request().Context(), tx, c.Param("action"))
		}))
		return router
	})
}
