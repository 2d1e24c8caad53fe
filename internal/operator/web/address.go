package web

import (
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"unicode"
)

// Address is the console's address in the browser, if the console is behind a
// proxy. With the zero value, each request's Host header names the address.
type Address struct {
	// origin has the form of a browser's Origin header.
	origin string

	host string

	// prefix is the escaped path without its last slash.
	prefix string

	secure bool
}

// ParseAddress reads a URL such as https://ops.example.com/semel/. An empty text
// gives the zero value. Errors do not quote the text, which may hold a password.
func ParseAddress(text string) (Address, error) {
	if text == "" {
		return Address{}, nil
	}
	u, err := url.Parse(text)
	switch {
	case err != nil, u.Scheme != "http" && u.Scheme != "https", u.Hostname() == "":
		return Address{}, errors.New("not an address such as https://ops.example.com/semel/")
	case u.User != nil, u.RawQuery != "", u.Fragment != "":
		return Address{}, errors.New("the address must have no user, query or fragment")
	case strings.ContainsFunc(u.Host, func(r rune) bool { return r > unicode.MaxASCII }):
		return Address{}, errors.New("write the host as browsers send it, in Punycode (xn--)")
	case strings.Contains(u.Path, "//"):
		return Address{}, errors.New("the path has an empty segment")
	}
	if _, err := strconv.ParseUint(u.Port(), 10, 16); err != nil && u.Port() != "" {
		return Address{}, errors.New("the port is above 65535")
	}
	a := Address{host: strings.ToLower(u.Hostname()), prefix: strings.TrimSuffix(u.EscapedPath(), "/"), secure: u.Scheme == "https"}
	defaultPort := ":80"
	if a.secure {
		defaultPort = ":443"
	}
	a.origin = u.Scheme + "://" + strings.TrimSuffix(strings.TrimSuffix(strings.ToLower(u.Host), defaultPort), ":")
	return a, nil
}

// String returns the address of the first page, or "" for the zero value.
func (a Address) String() string {
	if a.origin == "" {
		return ""
	}
	return a.origin + a.prefix + "/"
}

// Host returns the host without its port, or "" for the zero value.
func (a Address) Host() string { return a.host }

// Secure reports whether browsers reach the console over HTTPS.
func (a Address) Secure() bool { return a.secure }

// AddSlash redirects a request for the prefix without its last slash, and reports
// whether it did. Relative addresses on such a page would leave the prefix.
func (a Address) AddSlash(w http.ResponseWriter, r *http.Request) bool {
	if a.prefix == "" || r.URL.EscapedPath() != a.prefix {
		return false
	}
	Redirect(w, a.prefix+"/")
	return true
}

// CookieName adds the console's port in the browser to name. Browsers do not separate cookies by port, so two
// consoles on one host would otherwise overwrite each other's.
func (a Address) CookieName(r *http.Request, name string) string {
	host := r.Host
	if a.origin != "" {
		_, host, _ = strings.Cut(a.origin, "://")
	}
	if port := (&url.URL{Host: host}).Port(); port != "" {
		return name + "_" + port
	}
	return name
}

// Cookie returns a cookie that scripts cannot read, and that forms of other sites
// do not send. It has no path, so the browser limits it to the console's prefix.
func (a Address) Cookie(r *http.Request, name, value string) *http.Cookie {
	// Without a public address, the origin of a form still reveals a proxy that ends TLS.
	secure := a.secure || r.TLS != nil || strings.HasPrefix(r.Header.Get("Origin"), "https://")
	return &http.Cookie{Name: name, Value: value, HttpOnly: true, Secure: secure, SameSite: http.SameSiteLaxMode}
}

// Refusal protects against cross-site request forgery. If a page of another origin has sent the POST, it logs
// that, and returns an explanation for the operator. For any other request it returns "".
func (a Address) Refusal(r *http.Request, logger *slog.Logger) string {
	origin := r.Header.Get("Origin")
	if a.origin != "" && origin == a.origin || new(http.CrossOriginProtection).Check(r) == nil {
		return ""
	}
	const setting = "-public-url (console.Config.PublicURL in Go)"
	logger.WarnContext(r.Context(), "console refused a form from another origin",
		slog.String("origin", fmt.Sprintf("%.200s", origin)), slog.String("host", fmt.Sprintf("%.200s", r.Host)),
		slog.String("public_url", a.String()), slog.String("setting", setting))
	if a.origin == "" {
		return "It came from another site, or through a proxy that changes the Host header. " +
			"Behind a proxy, set " + setting + " to the address in your browser."
	}
	return "It did not come from " + a.String() + ". Open that address, or correct the setting " + setting + "."
}
