package console

import (
	"context"
	"fmt"
	"html/template"
	"io"
	"net/http"
	"strconv"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/semel-go/semel/internal/operator/web"
)

// These are the seconds after which assets/app.js loads a page again.
const (
	refreshSlowly  = 10
	refreshQuickly = 1
)

// freshFor is the age after which a page shows its [snapshot] in grey, as out of date.
const freshFor = 15 * time.Second

// frame is the data that all pages share.
type frame struct {
	clock // formats times for the templates

	// Site is [Config.Title].
	Site string

	// Title names the browser's tab.
	Title string

	// Section is the current entry of the navigation.
	Section string

	// Query is the text in the search field.
	Query string

	// Self is the page's address. It is empty if the page answers a POST.
	Self string

	// Refresh is the number of seconds until the page loads again. With 0, it
	// never does.
	Refresh int

	Access Access

	// FormToken proves that a form comes from this console; see [Handler.issueToken].
	FormToken string

	// SignOut shows a button to sign out. It is set behind the password login of the command semel console,
	// which serves that button's address.
	SignOut bool

	// Snapshot is the state of the whole installation, which all requests share. It is nil before the first
	// successful read. A page that needs it then shows the template "overview", which says why there are no
	// figures.
	Snapshot *snapshot

	// Late is set while a newer snapshot is being read.
	Late bool

	// Failure says why the snapshot could not be read.
	Failure string

	// chosenRange is the ID of the operator's range for the charts, or empty.
	chosenRange string
}

// Stale reports whether the snapshot may be wrong.
func (f *frame) Stale() bool {
	return f.Snapshot != nil && (f.Failure != "" || !f.Snapshot.isFresh())
}

// addSnapshot puts the shared snapshot into the request's frame, with the error of its last read.
func (h *Handler) addSnapshot(ctx context.Context, r *request) {
	f := r.frame
	f.chosenRange = h.chosenRange(r.http)
	state := h.awaitSnapshot(ctx, f.chosenRange)
	f.Snapshot, f.Late = state.Value, state.Late
	if state.Err != nil {
		f.Failure = describe(state.Err)
	}
	if f.Snapshot != nil {
		f.Now = f.Snapshot.Now.Add(time.Since(f.Snapshot.read)) // the database's clock
	}
}

// awaitSnapshot returns the shared snapshot whose charts have the [timeRange] with this id. It waits briefly
// for a new read. It waits longer only if the previous snapshot is missing or out of date.
func (h *Handler) awaitSnapshot(ctx context.Context, id string) cached[snapshot] {
	state := h.snapshots[id].get(ctx, h.countTimeout)
	if state.Late && state.Err == nil && !state.Value.isFresh() { // a nil Value is not fresh
		state = h.snapshots[id].get(ctx, 10*h.countTimeout) // the page has nothing better to show
	}
	return state
}

// request is one request with the frame of its answer.
type request struct {
	*frame
	http  *http.Request
	w     http.ResponseWriter
	pages *template.Template

	// changed is [Handler.confirm] for this request: it expires the shared snapshot, and waits for a
	// synchronous standby. It is set only for a POST.
	changed func() error
}

// value returns a parameter of the form or the address.
func (r *request) value(name string) string { return r.http.FormValue(name) }

// text returns a parameter that a query takes as text. It refuses invalid UTF-8 and the zero byte, which
// PostgreSQL would reject.
func (r *request) text(name string) (string, error) {
	value := r.value(name)
	if !utf8.ValidString(value) || strings.ContainsRune(value, 0) {
		return "", invalid("The parameter " + name + " is not text.")
	}
	return value, nil
}

// id returns a parameter that is a number. A missing one is 0.
func (r *request) id(name string) (int64, error) {
	value := r.value(name)
	if value == "" {
		return 0, nil
	}
	n, err := strconv.ParseUint(value, 10, 62) // 62 bits, so that a caller can add 1 without an overflow
	if err != nil {
		return 0, invalid("The parameter " + name + " is not a valid number.")
	}
	return int64(n), nil
}

// show renders a page. If the snapshot could not be read, a GET has the status 503, so that neither app.js
// nor a monitor takes the page for current.
func (r *request) show(name string, data any) error {
	if r.Failure != "" && r.Self != "" {
		return r.render(http.StatusServiceUnavailable, name, data)
	}
	return r.render(http.StatusOK, name, data)
}

// render executes the named template in memory, so that it writes nothing if the template fails. It sends
// the page through [visiblePage], which escapes the invisible characters in its text.
func (r *request) render(status int, name string, data any) error {
	if r.Late && r.Refresh != 0 {
		r.Refresh = refreshQuickly
	}
	var page strings.Builder
	if err := r.pages.ExecuteTemplate(&page, name+".html", data); err != nil {
		return fmt.Errorf("render page: %w", err)
	}
	r.w.Header().Set("Content-Type", "text/html; charset=utf-8")
	r.w.WriteHeader(status)
	_, _ = io.WriteString(r.w, visiblePage(page.String())) // fails only if the browser is gone
	return nil
}

// done ends an action with the page that shows its result.
func (r *request) done(address string) error {
	if err := r.changed(); err != nil {
		return err
	}
	web.Redirect(r.w, address)
	return nil
}
