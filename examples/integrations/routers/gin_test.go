package routers_test

import (
	"crypto/rand"
	"errors"
	"net/http"
	"testing"

	"github.com/gin-gonic/gin"
	"github.com/jackc/pgx/v5"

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
