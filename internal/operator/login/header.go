package login

import (
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"net/netip"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/semel-go/semel/internal/operator/web"
	"github.com/semel-go/semel/internal/pace"
)

// Everyone in [Header.Actors] lets each signed-in user act.
const Everyone = "*"

// logInterval keeps a stranger from filling the log with refusals.
const logInterval = time.Second

// Header is a login at a proxy, which sends the user's name in a header. It is
// safe for concurrent use.
type Header struct {
	// Name is the name of the header.
	Name string

	// Proxies are the addresses whose header is believed.
	Proxies []netip.Prefix

	// Actors are the users who may act. All others only view.
	Actors []string

	// Public is the console's address in the browser. Its host is accepted in requests from loopback.
	Public web.Address
	Logger *slog.Logger

	logged pace.Throttle // allows one log line about a refusal in each logInterval
}

var headerName = regexp.MustCompile(`^[A-Za-z0-9_-]+$`)

// CheckHeaderName returns an error unless a header of this name can hold a user's name.
func CheckHeaderName(name string) error {
	if !headerName.MatchString(name) {
		return errors.New("not the name of a header, such as X-Forwarded-User")
	}
	if slices.Contains([]string{"Authorization", "Proxy-Authorization", "Cookie"}, http.CanonicalHeaderKey(name)) {
		return errors.New("this header holds a secret, which the audit log would record as a name")
	}
	return nil
}

// ParseProxy reads an IP address or a network in CIDR notation.
func ParseProxy(text string) (netip.Prefix, error) {
	network, err := netip.ParsePrefix(text)
	if address, addressErr := netip.ParseAddr(text); addressErr == nil {
		network, err = address.Prefix(address.BitLen())
	}
	if err != nil {
		return netip.Prefix{}, errors.New("not an IP address or a network, such as 10.0.0.7 or 10.0.0.0/24")
	}
	// [peer] turns an address such as ::ffff:10.0.0.7 into IPv4, so a network needs the same form to match.
	if network.Addr().Is4In6() {
		const mappingBits = 96
		network = netip.PrefixFrom(network.Addr().Unmap(), network.Bits()-mappingBits)
	}
	if network.Bits() <= 0 {
		return netip.Prefix{}, errors.New("this network contains every address, so any client could choose its name")
	}
	return network, nil
}

// Wrap passes the requests that have a trusted name to next, and refuses all others.
func (h *Header) Wrap(next http.Handler) http.Handler {
	// If the proxy runs on this machine, a local browser has the same trusted loopback address. A foreign site
	// could point its own name at that address, and let its script set the header. So a request from loopback
	// must also have a known Host.
	local := web.GuardHost(next, h.Public.Host())
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		web.Protect(w.Header())
		if needsNoLogin(r) {
			next.ServeHTTP(w, r)
			return
		}
		name, err := h.nameOf(r)
		if err != nil {
			h.logRefusal(r, err)
			const text = "Open the console through its proxy. If you did, the console's log has the cause."
			page{Title: "You are not signed in", Text: text, Typed: h.Public.Typed(w, r)}.show(w, http.StatusForbidden)
			return
		}
		mayAct := slices.Contains(h.Actors, name) || slices.Contains(h.Actors, Everyone)
		r = r.WithContext(withOperator(r.Context(), name, mayAct))
		if peer(r).IsLoopback() {
			local.ServeHTTP(w, r)
		} else {
			next.ServeHTTP(w, r)
		}
	})
}

// nameOf returns the user's name from the header, if a trusted proxy has sent exactly one valid name.
func (h *Header) nameOf(r *http.Request) (string, error) {
	from, values := peer(r), r.Header.Values(h.Name)
	switch {
	case !slices.ContainsFunc(h.Proxies, func(proxy netip.Prefix) bool { return proxy.Contains(from) }):
		return "", errors.New("the peer is not in -trusted-proxies")
	case len(values) == 0:
		return "", fmt.Errorf("the header %s is missing", h.Name)
	case len(values) > 1, strings.Contains(values[0], ","): // a proxy may join repeated headers with a comma
		return "", fmt.Errorf("the header %s has several values: the proxy must replace the client's header", h.Name)
	}
	if err := checkName(values[0]); err != nil {
		return "", fmt.Errorf("the header %s is invalid: %w", h.Name, err)
	}
	return values[0], nil
}

func (h *Header) logRefusal(r *http.Request, cause error) {
	if h.logged.DueEvery(logInterval) {
		h.Logger.WarnContext(r.Context(), "request refused: no valid user header from a trusted proxy", slog.String("peer", peer(r).String()), slog.String("error", cause.Error()))
	}
}
