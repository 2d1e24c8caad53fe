package routers_test

import (
	"net/http"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/internal/testkit"
)

const book = `{"item":"book"}`

// A handler answered with c.JSON, past Semel's buffer. Its repeat got an empty 200, and after
// a failed commit the client had a 201 for an order that did not exist.
func runScenarios(t *testing.T, newRouter func(*testing.T, *shop) http.Handler) {
	t.Helper()
	run := func(name string, scenario func(*testing.T, *shop)) {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			scenario(t, openShop(t, newRouter))
		})
	}
	run("Repeat", repeat)
	run("FormBehindCSRFCheck", form)
	run("Refusals", refusals)
	run("Outage", outage)
	run("Collision", collision)
	run("NoContent", withoutBody("empty", 204))
	run("Redirect", withoutBody("redirect", 303))
	run("HandlerError", failsOnce("error", 500))
	run("Panic", failsOnce("panic", 500))
	run("FailedCommit", failsOnce("commit", 500))
	run("LostConnection", failsOnce("cut", 503))
}

// requireOnce sends a request twice, and returns the first answer.
func requireOnce(t *testing.T, s *shop, action, body string, status int) answer {
	t.Helper()
	first, second := s.post(t, "ann", action, body), s.post(t, "ann", action, body)

	require.Equal(t, []int{status, status}, []int{first.status, second.status})
	require.Equal(t, first.body, second.body)
	for _, name := range []string{"Content-Type", "Location"} {
		require.Equal(t, first.header[name], second.header[name])
	}
	require.Equal(t, "true", second.header.Get("Idempotent-Replayed"))
	require.NotEqual(t, first.header.Get("X-Request-Id"), second.header.Get("X-Request-Id"))
	require.Equal(t, 1, s.count(t, "orders"))
	require.False(t, s.log.Has("WARN"), s.log.String())
	return first
}

func repeat(t *testing.T, s *shop) {
	first := requireOnce(t, s, "create", book, 201)

	require.JSONEq(t, `{"n":1,"item":"book"}`, first.body)
	require.Contains(t, first.header.Get("Content-Type"), "application/json")
	require.JSONEq(t, `{"n":2,"item":"book"}`, s.post(t, "bob", "create", book).body)
	require.Equal(t, 2, s.count(t, `responses WHERE route = 'POST /orders/:action'`))
}

func form(t *testing.T, s *shop) {
	require.JSONEq(t, `{"n":1,"item":"book"}`, requireOnce(t, s, "create", "token=t&item=book", 201).body)
	require.Equal(t, 422, s.post(t, "ann", "create", "token=t&item=pen").status)
}

func refusals(t *testing.T, s *shop) {
	refused := s.post(t, "ann", "refuse", book)

	require.Equal(t, 429, refused.status)
	require.JSONEq(t, `{"message":"later"}`, refused.body)
	require.Equal(t, 400, s.post(t, "ann", "create", `{"item":`).status)
	require.Equal(t, 500, s.post(t, "ann", "unencodable", book).status)
	requireOnce(t, s, "create", book, 201)
}

func outage(t *testing.T, s *shop) {
	s.proxy.Refuse(true)
	during := s.post(t, "ann", "create", book)
	s.proxy.Refuse(false)

	require.Equal(t, 503, during.status)
	require.Equal(t, "1", during.header.Get("Retry-After"))
	requireOnce(t, s, "create", book, 201)
}

// The handler runs twice on one context, and only its second response is sent.
func collision(t *testing.T, s *shop) {
	require.JSONEq(t, `{"n":2,"item":"book"}`, requireOnce(t, s, "collide", book, 201).body)
}

func withoutBody(action string, status int) func(*testing.T, *shop) {
	return func(t *testing.T, s *shop) { require.Empty(t, requireOnce(t, s, action, book, status).body) }
}

// failsOnce lets a request fail after its handler has written a 201.
func failsOnce(action string, status int) func(*testing.T, *shop) {
	return func(t *testing.T, s *shop) {
		failed := s.post(t, "ann", action, book)

		require.Equal(t, status, failed.status)
		require.NotContains(t, failed.body, "book")
		require.Zero(t, s.count(t, "orders"))
		testkit.Await(t, "a free key", func() bool { return s.post(t, "ann", action, book).status != http.StatusConflict })
		requireOnce(t, s, action, book, 201)
	}
}
