package routers_test

import (
	"crypto/rand"
	"errors"
	"net/http"
	"sync/atomic"
	"testing"

	"github.com/gin-gonic/gin"
	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	withgin "github.com/semel-go/semel/examples/integrations/routers/gin"
)

func TestGin(t *testing.T) {
	t.Parallel()

	gin.SetMode(gin.TestMode)
	runScenarios(t, func(t *testing.T, s *shop) http.Handler {
		t.Helper()
		router := gin.New()
		logger := gin.LoggerWithFormatter(func(p gin.LogFormatterParams) string {
			s.logged <- p.StatusCode
			return ""
		})
		// Gin has no middleware of its own for request ids, CSRF and errors.
		usual := func(c *gin.Context) {
			c.Header("X-Request-Id", rand.Text())
			c.PostForm("token")
			c.Next()
			if len(c.Errors) > 0 {
				c.JSON(http.StatusInternalServerError, c.Errors)
			}
		}
		router.Use(logger, gin.RecoveryWithWriter(t.Output()), gin.BasicAuth(gin.Accounts{"ann": "secret", "bob": "secret"}), usual)

		keys := s.keys(t, withgin.Scope(func(c *gin.Context) string { return c.GetString(gin.AuthUserKey) }))
		router.POST("/orders/:action", withgin.Idempotent(keys, func(c *gin.Context, tx pgx.Tx) error {
			var o order
			if err := c.Bind(&o); err != nil {
				return err
			}
			if err := o.insert(c.Request.Context(), tx); err != nil {
				return err
			}
			switch c.Param("action") {
			case "refuse":
				c.AbortWithStatusJSON(http.StatusTooManyRequests, gin.H{"message": "later"})
				_ = c.Error(errors.New("too many orders"))
			case "empty":
				c.Status(http.StatusNoContent)
			case "redirect":
				c.Redirect(http.StatusSeeOther, "/thanks")
			case "unencodable":
				c.JSON(http.StatusCreated, func() {})
			default:
				c.JSON(http.StatusCreated, o)
				c.Writer.Flush() // must not reach the client
			}
			return s.finish(c.Request.Context(), tx, c.Param("action"))
		}))
		return router
	})
}

// A user made a middleware of the adapter. Gin runs a chain only once, so after a collision the
// client got 200 without an order. And a repeat ran the rest of the chain without a transaction.
func TestGin_AsMiddleware(t *testing.T) {
	t.Parallel()

	gin.SetMode(gin.TestMode)
	var runs atomic.Int32
	s := openShop(t, func(t *testing.T, s *shop) http.Handler {
		t.Helper()
		logger := func(c *gin.Context) {
			c.Next()
			s.logged <- c.Writer.Status()
		}
		once := withgin.Idempotent(s.keys(t, func(*http.Request) string { return "ann" }), func(c *gin.Context, tx pgx.Tx) error {
			c.Next()
			return s.finish(c.Request.Context(), tx, c.Param("action"))
		})
		router := gin.New()
		router.POST("/orders/:action", logger, once, func(c *gin.Context) {
			runs.Add(1)
			c.Status(http.StatusCreated)
		})
		return router
	})

	for _, status := range []int{500, 201, 201} {
		require.Equal(t, status, s.post(t, "ann", "collide", book).status)
	}
	require.Equal(t, 422, s.post(t, "ann", "create", book).status)
	require.EqualValues(t, 2, runs.Load(), "one run that rolled back, and one that committed")
}
