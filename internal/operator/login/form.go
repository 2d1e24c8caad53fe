package login

import (
	"context"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/base64"
	"fmt"
	"log/slog"
	"math"
	"net/http"
	"net/url"
	"regexp"
	"strconv"
	"strings"
	"time"

	"golang.org/x/crypto/bcrypt"

	"github.com/semel-go/semel/internal/operator/web"
)

const (
	sessionCookie = "semel_session"

	// browserCookie marks a browser in which a user has signed in before. It
	// grants only a separate limit of wrong passwords, which strangers cannot use up.
	browserCookie = "semel_browser"
	browserLife   = 365 * 24 * time.Hour

	maxForm = 32 << 10
)

// Form is a login with names and passwords from a file. It is safe for
// concurrent use. Sessions and limits belong to one process.
type Form struct {
	public   web.Address
	logger   *slog.Logger
	file     *file
	sessions *sessions

	// Each throttle limits wrong passwords. [Form.throttleOf] chooses between them.
	newBrowsers, knownBrowsers *throttle
}

// NewForm reads the file of users. Its error names the line and the cause.
func NewForm(ctx context.Context, path string, public web.Address, logger *slog.Logger) (*Form, error) {
	f := &Form{
		public: public, logger: logger, sessions: &sessions{open: map[digest]session{}},
		newBrowsers: newThrottle(), knownBrowsers: newThrottle(),
	}
	f.file = &file{path: path, logger: logger, changed: f.sessions.keepOnly}
	if err := f.file.load(ctx); err != nil {
		return nil, err
	}
	return f, nil
}

// Watch reads the file of users each second until ctx ends. Requests read it too, but they would miss a
// user's removal that is undone before the next request, and that user's sessions would go on.
func (f *Form) Watch(ctx context.Context) {
	ticker := time.NewTicker(time.Second)
	defer ticker.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-ticker.C:
			f.file.current(ctx)
		}
	}
}

// Wrap passes the requests of signed-in users to next, and answers all others with the form.
func (f *Form) Wrap(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		web.Protect(w.Header())
		if needsNoLogin(r) {
			next.ServeHTTP(w, r)
			return
		}
		all, ok := f.file.current(r.Context())
		if !ok {
			const text = "The users file cannot be loaded. The console's log has the cause."
			page{Title: "Sign-in is unavailable", Text: text, Typed: f.public.Typed(w, r)}.show(w, http.StatusServiceUnavailable)
			return
		}
		u, signedIn := f.userOf(r, all)
		segment := web.Segment(r)
		switch {
		case segment == "sign-in" && r.Method == http.MethodPost:
			f.signIn(w, r, all)
		case segment == "sign-out" && r.Method == http.MethodPost:
			f.signOut(w, r)
		case !signedIn:
			f.invite(w, r)
		case segment == "sign-in", segment == "sign-out":
			web.Redirect(w, "./")
		default:
			next.ServeHTTP(w, r.WithContext(web.WithSignOut(withOperator(r.Context(), u.name, u.mayAct))))
		}
	})
}

// userOf returns the signed-in user, with the role that the file has now. It tries each session cookie,
// because a browser sends several of one name if the path of one console lies inside that of another.
func (f *Form) userOf(r *http.Request, all users) (user, bool) {
	for _, cookie := range f.cookies(r, sessionCookie) {
		u, ok := f.sessions.find(cookie.Value)
		if ok && all[u.name].hash == u.hash { // the user still exists, with the password of the sign-in
			return all[u.name], true
		}
	}
	return user{}, false
}

// invite shows the form in place of the requested page.
func (f *Form) invite(w http.ResponseWriter, r *http.Request) {
	if f.public.AddSlash(w, r) { // it has redirected a request for the console's path without the last slash
		return
	}
	if r.Method == http.MethodPost {
		f.ask(w, http.StatusUnauthorized, "Nothing changed: you are not signed in. Sign in, then repeat the action.", fields{Typed: f.public.Typed(w, r)})
		return
	}
	text := ""
	if len(f.cookies(r, sessionCookie)) > 0 {
		text = "Your session has ended. If this happens right after a sign-in, the proxy may be alternating between several consoles."
	}
	f.ask(w, http.StatusUnauthorized, text, fields{Next: web.Segment(r) + "?" + r.URL.RawQuery})
}

// ask shows the sign-in form with a text. If the cookies need HTTPS, the form names the public address.
func (f *Form) ask(w http.ResponseWriter, status int, text string, form fields) {
	if f.public.Secure() {
		form.Address = f.public.String()
	}
	page{Title: "Sign in", Text: text, Form: &form, Typed: form.Typed}.show(w, status)
}

func (f *Form) signIn(w http.ResponseWriter, r *http.Request, all users) {
	if f.refuseForeign(w, r) {
		return
	}
	r.Body = http.MaxBytesReader(w, r.Body, maxForm)
	if r.ParseForm() != nil {
		f.ask(w, http.StatusBadRequest, "The form could not be read.", fields{})
		return
	}
	form := fields{Name: strings.TrimSpace(r.PostForm.Get("name")), Next: r.PostForm.Get("next")}
	u := all[form.Name] // the zero user for an unknown name
	right, wait := f.throttleOf(r, u).try(r.Context(), form.Name, peer(r), func() bool {
		return all.check(form.Name, r.PostForm.Get("password"), bcrypt.CompareHashAndPassword)
	})
	// The log has only names from the file: an unknown one may be a password in the wrong field.
	logger := f.logger.With(slog.String("user", u.name), slog.String("peer", peer(r).String()))
	switch {
	case wait > 0:
		seconds := int(math.Ceil(wait.Seconds()))
		w.Header().Set("Retry-After", strconv.Itoa(seconds))
		f.ask(w, http.StatusTooManyRequests, fmt.Sprintf("There were too many wrong passwords. Try again in %d s.", seconds), form)
	case !right:
		logger.WarnContext(r.Context(), "sign-in refused: wrong name or password")
		f.ask(w, http.StatusUnauthorized, "The name or the password is wrong.", form)
	default:
		logger.InfoContext(r.Context(), "operator signed in")
		f.endSessions(r)
		f.setCookie(w, r, sessionCookie, f.sessions.start(u), sessionLife)
		f.setCookie(w, r, browserCookie, browserMark(u), browserLife)
		web.Redirect(w, pageAddress(form.Next))
	}
}

func (f *Form) signOut(w http.ResponseWriter, r *http.Request) {
	if f.refuseForeign(w, r) {
		return
	}
	f.endSessions(r)
	f.setCookie(w, r, sessionCookie, "", -time.Second) // a negative life deletes the cookie
	web.Redirect(w, "./")
}

// refuseForeign reports whether the form came from another origin. If so, it has sent the refusal.
func (f *Form) refuseForeign(w http.ResponseWriter, r *http.Request) bool {
	refusal := f.public.Refusal(r, f.logger)
	if refusal != "" {
		page{Title: "Nothing changed: the form is not valid", Text: refusal}.show(w, http.StatusForbidden)
	}
	return refusal != ""
}

func (f *Form) endSessions(r *http.Request) {
	for _, cookie := range f.cookies(r, sessionCookie) {
		f.sessions.end(cookie.Value)
	}
}

func (f *Form) cookies(r *http.Request, name string) []*http.Cookie {
	return r.CookiesNamed(f.public.CookieName(r, name))
}

func (f *Form) setCookie(w http.ResponseWriter, r *http.Request, name, value string, life time.Duration) {
	cookie := f.public.Cookie(r, f.public.CookieName(r, name), value)
	cookie.MaxAge = int(life.Seconds())
	http.SetCookie(w, cookie)
}

// throttleOf gives the browsers in which u has signed in before their own limit of wrong passwords. It
// knows them by a cookie, because behind a proxy all browsers have the same address.
func (f *Form) throttleOf(r *http.Request, u user) *throttle {
	mark := browserMark(u)
	for _, cookie := range f.cookies(r, browserCookie) {
		// An unknown user has an empty hash, so a stranger could compute that user's mark.
		if hmac.Equal([]byte(cookie.Value), []byte(mark)) && u.hash != "" {
			return f.knownBrowsers
		}
	}
	return f.newBrowsers
}

// browserMark returns the value of [browserCookie] for u. The value stays valid after a restart, but not
// after a change of the password. It is useless for guessing the password, because the hash's salt stays
// secret.
func browserMark(u user) string {
	mac := hmac.New(sha256.New, []byte(u.hash))
	mac.Write([]byte(u.name))
	return base64.RawURLEncoding.EncodeToString(mac.Sum(nil))
}

var pageName = regexp.MustCompile(`^[a-z-]*$`)

// pageAddress turns the form's field next into an address that cannot leave the console.
func pageAddress(next string) string {
	name, query, _ := strings.Cut(next, "?")
	if !pageName.MatchString(name) {
		return "./"
	}
	values, _ := url.ParseQuery(query) // it keeps the valid parameters
	return strings.TrimSuffix("./"+name+"?"+values.Encode(), "?")
}
