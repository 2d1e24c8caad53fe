package login_test

import (
	"fmt"
	"net/http"
	"net/url"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
)

func TestForm_SessionEnds(t *testing.T) {
	t.Parallel()

	synctest.Test(t, func(t *testing.T) {
		b := setup(t, annLine+veraLine)
		laptop, phone := b.browser().signIn("ann", annPassword), b.browser().signIn("ann", annPassword)
		cookie := laptop.cookies["semel_session"]
		require.True(t, cookie.HttpOnly)
		require.Equal(t, http.SameSiteLaxMode, cookie.SameSite)

		laptop.send(http.MethodGet, "/sign-out", nil)
		require.Equal(t, http.StatusForbidden, laptop.send(http.MethodPost, "/sign-out", nil, "Sec-Fetch-Site", "same-site").Code)
		require.Equal(t, http.StatusForbidden, laptop.send(http.MethodPost, "/sign-out", nil, "Origin", "https://other.example").Code)
		require.Equal(t, "ann"+acts, laptop.sees(), "only the button signs out")
		require.Contains(t, laptop.send(http.MethodPost, "/sign-out", nil).Header().Get("Set-Cookie"), "Max-Age=0")
		require.Equal(t, "401", laptop.sees(), "a copy of the cookie is useless")

		time.Sleep(12*time.Hour - time.Second)
		require.Equal(t, "ann"+acts, phone.sees())
		time.Sleep(time.Second)
		require.Equal(t, "401", phone.sees())
	})
}

func TestForm_SessionsOfOneUserAreBounded(t *testing.T) {
	t.Parallel()

	b := setup(t, annLine+veraLine)
	vera, first, second := b.browser().signIn("vera", veraPassword), b.browser().signIn("ann", annPassword), b.browser().signIn("ann", annPassword)

	for range 19 {
		b.browser().signIn("ann", annPassword)
	}

	require.Equal(t, "401", first.sees())
	require.Equal(t, "ann"+acts, second.sees())
	require.Equal(t, "vera"+views, vera.sees())
}

func TestForm_RefusesAForeignSignIn(t *testing.T) {
	t.Parallel()

	v := setup(t, annLine).browser()

	w := v.send(http.MethodPost, "/sign-in", url.Values{"name": {"ann"}, "password": {annPassword}}, "Origin", "https://other.example")

	require.Equal(t, http.StatusForbidden, w.Code)
	require.Contains(t, w.Body.String(), "-public-url")
	require.Equal(t, "401", v.sees())
	require.False(t, v.b.log.Has("operator signed in"))
}

// An ingress that keeps the Host header works without a public address, so operators may omit it.
func TestForm_SecureCookieWithoutPublicAddress(t *testing.T) {
	t.Parallel()

	for origin, want := range map[string]bool{"https://example.com": true, "http://example.com": false} {
		v := setup(t, annLine).browser()

		v.send(http.MethodPost, "/sign-in", url.Values{"name": {"ann"}, "password": {annPassword}}, "Origin", origin)

		require.Equal(t, want, v.cookies["semel_session"].Secure, origin)
	}
}

func TestForm_RedirectStaysInTheConsole(t *testing.T) {
	t.Parallel()

	b := setup(t, annLine)

	for next, want := range map[string]string{
		"": "./", "?": "./", "message?q=order+1": "./message?q=order+1", "dead?a=\r\nb#c": "./dead?a=%0D%0Ab%23c",
		"https://other.example": "./", "//other.example": "./", `/\other.example`: "./", "../../other": "./", "javascript:alert(1)": "./",
	} {
		w := b.browser().send(http.MethodPost, "/sign-in", url.Values{"name": {"ann"}, "password": {annPassword}, "next": {next}})
		require.Equal(t, want, w.Header().Get("Location"), next)
	}
}

func TestForm_UnknownNameGetsTheSameAnswers(t *testing.T) {
	t.Parallel()

	synctest.Test(t, func(t *testing.T) {
		b := setup(t, annLine)
		answers := func(name string) (all []string) {
			for range 7 {
				w := b.browser().try(name, "guess")
				all = append(all, fmt.Sprint(w.Code, w.Header(), strings.ReplaceAll(w.Body.String(), name, "NAME")))
			}
			return all
		}

		require.Equal(t, answers("ann"), answers("my-secret"))
		require.Len(t, b.log.Lines("sign-in refused", "ann"), 5)
		require.NotRegexp(t, `my-secret|guess`, b.log.String())
	})
}

// guess sends 60 wrong passwords for ann at once, and returns how many were checked.
func guess(b *testBundle, address func(i int) string) (checked int) {
	statuses := make([]int, 60)
	var group sync.WaitGroup
	for i := range statuses {
		group.Go(func() { statuses[i] = b.browser().from(address(i)).try("ann", "guess").Code })
	}
	group.Wait()
	for _, status := range statuses {
		if status != http.StatusTooManyRequests {
			checked++
		}
	}
	return checked
}

func TestForm_ParallelGuessesAreSlowed(t *testing.T) {
	t.Parallel()

	for address, want := range map[string]int{"198.51.100.1:%d": 5, "[2001:db8::%d]:4000": 5, "198.51.100.%d:4000": 20} {
		synctest.Test(t, func(t *testing.T) {
			b := setup(t, annLine)
			from := func(i int) string { return fmt.Sprintf(address, i) }

			require.Equal(t, want, guess(b, from), address)

			w := b.browser().from(from(1)).try("ann", annPassword)
			require.Equal(t, http.StatusTooManyRequests, w.Code, "the answer must not confirm a guess")
			require.NotEmpty(t, w.Header().Get("Retry-After"))
		})
	}
}

// Behind a proxy, the stranger and the operator have one address.
func TestForm_StrangerLocksNoOperatorOut(t *testing.T) {
	t.Parallel()

	synctest.Test(t, func(t *testing.T) {
		b := setup(t, annLine+veraLine)
		yesterday, veras := b.browser().signIn("ann", annPassword), b.browser().signIn("vera", veraPassword)
		require.NoError(t, b.start())
		working := b.browser().signIn("ann", annPassword)
		proxy := func(int) string { return working.address }

		require.Equal(t, 5, guess(b, proxy))
		for range 10 {
			time.Sleep(15 * time.Second)
			require.Equal(t, 1, guess(b, proxy))
		}

		require.Equal(t, http.StatusTooManyRequests, veras.try("ann", "guess").Code, "her browser is known only for her own name")
		require.Equal(t, "ann"+acts, working.sees())
		yesterday.signIn("ann", annPassword)
		b.browser().from("198.51.100.1:4000").signIn("ann", annPassword)
		b.browser().signIn("vera", veraPassword)
		time.Sleep(15 * time.Second)
		b.browser().signIn("ann", annPassword)
	})
}
