package console

import (
	"cmp"
	"context"
	"errors"
	"html/template"
	"log/slog"
	"net/http"
	"net/url"
	"strings"
	"sync/atomic"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/semel-go/semel/internal/operator/actions"
	"github.com/semel-go/semel/internal/operator/dlqjobs"
	"github.com/semel-go/semel/internal/operator/health"
	"github.com/semel-go/semel/internal/operator/history"
	"github.com/semel-go/semel/internal/operator/outboxstore"
	"github.com/semel-go/semel/internal/operator/retrying"
	"github.com/semel-go/semel/internal/operator/web"
	"github.com/semel-go/semel/internal/postgres/durable"
	"github.com/semel-go/semel/internal/postgres/sqlfiles"
	"github.com/semel-go/semel/internal/tables/audit"
	"github.com/semel-go/semel/internal/tables/callstore"
	"github.com/semel-go/semel/internal/tables/consumerpause"
	"github.com/semel-go/semel/internal/tables/dlqstore"
	"github.com/semel-go/semel/internal/tables/inboxstore"
	"github.com/semel-go/semel/schema"
)

const (
	// readTimeout bounds a page, and a read of the shared snapshot.
	readTimeout = 20 * time.Second

	// actionTimeout bounds an action. It is long, because a bulk job begins by storing the ids of all its dead letters.
	actionTimeout = 5 * time.Minute

	// standbyTimeout bounds the wait for a synchronous standby after an action.
	standbyTimeout = 30 * time.Second

	// maxForm bounds the body of a POST. Form encoding can make an edited
	// payload six times as long.
	maxForm = 8 * maxEditable
)

// Handler serves the operator's page. Make one with [New]. It is safe for
// concurrent use.
type Handler struct {
	pool  *pgxpool.Pool
	cfg   Config
	pages *template.Template

	// public is the parsed Config.PublicURL, unless publicErr is set.
	public    web.Address
	publicErr error

	// sql holds the console's own queries. The stores after it read and change Semel's tables.
	sql       sqlfiles.Set
	letters   dlqstore.Store
	inbox     inboxstore.Store
	waiting   retrying.Store
	repair    dlqjobs.Store
	outbox    outboxstore.Store
	calls     callstore.Store
	histories history.Store
	decisions audit.Store
	concerns  health.Store
	pauses    consumerpause.Store
	actions   actions.Store

	barrier    *durable.Barrier // waits for a synchronous standby; see [Handler.confirm]
	background background       // runs the work that outlives a request
	snapshots  snapshotCaches   // the state of the installation, which all requests share
	checkups   cache[checkup]   // the findings of semel doctor, for the overview
	readings   readings         // earlier states, which show whether the backlog of an account grows

	interruptions interruptions
	groupRuns     groupRuns

	// countTimeout is how long a page waits for a new snapshot or checkup, before it shows the previous one
	// or a placeholder.
	countTimeout time.Duration

	// searchTime is how long a search in error texts may take.
	searchTime time.Duration

	// catchingUp is set once [Handler.catchUp] has started its work.
	catchingUp atomic.Bool
}

// New returns the handler for the tables in pool. It starts nothing and does
// not connect. An invalid schema or an unavailable database is reported on each
// page. The caller keeps ownership of the pool.
func New(pool *pgxpool.Pool, cfg Config) *Handler {
	cfg.Schema = cmp.Or(cfg.Schema, schema.Default)
	cfg.Logger = cmp.Or(cfg.Logger, slog.Default())
	h := &Handler{
		pool: pool, cfg: cfg, pages: parsePages(), countTimeout: 300 * time.Millisecond, searchTime: searchTime,
		barrier:   durable.NewBarrier(pool, standbyTimeout),
		sql:       sqlfiles.Load(queries, cfg.Schema),
		letters:   dlqstore.New(cfg.Schema).WithCodec(cfg.Codec),
		inbox:     inboxstore.New(cfg.Schema),
		waiting:   retrying.NewStore(cfg.Schema),
		repair:    dlqjobs.New(cfg.Schema).WithCodec(cfg.Codec),
		outbox:    outboxstore.New(cfg.Schema),
		calls:     callstore.New(cfg.Schema).WithCodec(cfg.Codec),
		histories: history.NewStore(cfg.Schema),
		decisions: audit.NewStore(cfg.Schema),
		concerns:  health.NewStore(cfg.Schema),
		pauses:    consumerpause.NewStore(cfg.Schema),
		actions:   actions.NewStore(cfg.Schema).WithCodec(cfg.Codec),
	}
	h.public, h.publicErr = web.ParseAddress(cfg.PublicURL)
	h.snapshots = h.newSnapshotCaches()
	h.checkups = cache[checkup]{read: h.readCheckup, start: h.background.start, maxAge: 5 * time.Minute}
	return h
}

// Close cancels the handler's background work and waits for it. Call it before
// closing the pool. An interrupted bulk job keeps its progress, and an operator
// can continue it from any replica. Later requests get an error page.
func (h *Handler) Close() { h.background.close() }

// route serves one page or action.
type route func(ctx context.Context, r *request) error

// routes returns the handler of a path segment, its method, and whether the
// operator has the rights that it needs beyond View.
func (h *Handler) routes(segment string, a Access) (serve route, method string, allowed bool) {
	pages := map[string]route{
		"": h.overviewPage, "dead": h.deadPage, "cause": h.causePage, "job": h.jobPage, "message": h.messagePage,
		"outbox": h.outboxPage, "calls": h.callsPage, "decisions": h.decisionsPage, "pause": h.pausePage, "waiting": h.waitingPage,
		"consumer": h.consumerPage, "accounts": h.accountsPage, "account": h.accountPage, "timers": h.timersPage, "timer": h.timerPage,
		"call": h.callPage, "event": h.eventPage, "remove": h.removePage,
	}
	decisions := map[string]route{
		"start-job": h.startJob, "stop-job": h.stopJob, "continue-job": h.continueJob, "run-now": h.runNow,
		"decide-letter": h.decideLetter, "decide-event": h.decideEvent, "decide-call": h.decideCall,
		"retire-consumer": h.retireConsumer, "decide-timer": h.decideTimer,
		"pause-consumer": h.pauseConsumer, "resume-consumer": h.resumeConsumer,
	}
	switch segment {
	case "payload":
		return h.payloadPage, http.MethodPost, a.Payloads
	case "download":
		return h.download, http.MethodPost, a.Payloads
	case "error-body":
		return h.errorBodyPage, http.MethodPost, a.Payloads
	case "call-response":
		return h.showResponse, http.MethodPost, a.Payloads
	case "edit":
		return h.edit, http.MethodPost, a.Payloads && a.Decide
	}
	if decide, ok := decisions[segment]; ok {
		return decide, http.MethodPost, a.Decide
	}
	return pages[segment], http.MethodGet, true
}

// ServeHTTP implements [http.Handler].
func (h *Handler) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	web.Protect(w.Header())
	segment := web.Segment(r)
	if serveAsset(w, r, segment) {
		return
	}
	if original, err := url.ParseRequestURI(r.RequestURI); err == nil && segment == "" && !strings.HasSuffix(original.Path, "/") {
		// The console is mounted under a prefix, and the request asks for /semel instead of /semel/. A browser
		// would resolve the page's relative links against /, outside the console. So redirect it to the slash.
		path := original.EscapedPath()
		web.Redirect(w, "./"+path[strings.LastIndexByte(path, '/')+1:]+"/")
		return
	}
	req := &request{http: r, w: w, pages: h.pages, frame: &frame{clock: clock{time.Now()}, Access: h.authorize(r)}}
	if err := h.serve(req, segment); err != nil {
		h.fail(req, err)
	}
}

// authorize returns the rights of the sender. The audit records a name with each decision and each viewing
// of a payload, so a sender without a usable name loses those two rights.
func (h *Handler) authorize(r *http.Request) Access {
	if h.cfg.Authorize == nil {
		return Access{}
	}
	a := h.cfg.Authorize(r)
	a.Name = strings.Clone(a.Name) // background work and the log use it after the server has reused the memory of r
	if !a.View || a.Name == "" || dlqstore.CheckOwner(a.Name) != nil {
		a.Payloads, a.Decide = false, false
	}
	return a
}

// serve checks the sender's rights, the method and the form, and then calls the route that segment names.
// If it returns an error, the caller shows that as a page. An expected refusal is a [problem].
func (h *Handler) serve(r *request, segment string) error {
	if !r.Access.View {
		return notSignedIn(r.Access.Name)
	}
	if h.publicErr != nil {
		return &problem{Status: http.StatusInternalServerError, Title: "The console is not set up correctly", Text: "Config.PublicURL: " + h.publicErr.Error() + "."}
	}
	r.Site, r.FormToken, r.SignOut = h.cfg.Title, h.issueToken(r), web.HasSignOut(r.http.Context())
	serve, method, allowed := h.routes(segment, r.Access)
	rightMethod := r.http.Method == method || r.http.Method == http.MethodHead && method == http.MethodGet
	switch {
	case serve == nil && h.public.AddSlash(r.w, r.http):
		// The path was that of PublicURL without its last slash, and AddSlash has answered with a redirect.
		return nil
	case serve == nil:
		return &problem{Status: http.StatusNotFound, Title: "There is no such page", Text: "Check the address."}
	case !rightMethod:
		r.w.Header().Set("Allow", method)
		return &problem{Status: http.StatusMethodNotAllowed, Title: "Nothing changed", Text: "This address works only from a link or a button of the console."}
	case !allowed:
		return &problem{Status: http.StatusForbidden, Title: "You do not have permission to do this", Text: "Nothing changed. Ask the person on call, or the owner of this service."}
	}
	if err := schema.CheckName(h.cfg.Schema); err != nil {
		return err
	}
	if method == http.MethodGet && r.http.URL.Query().Has(rangeParameter) {
		return h.chooseRange(r, segment) // stores the time range of the charts in a cookie, and redirects
	}
	if method == http.MethodGet {
		ctx, cancel := context.WithTimeout(r.http.Context(), readTimeout)
		defer cancel()
		h.addSnapshot(ctx, r)
		r.Self, r.Refresh = "./"+segment+"?"+r.http.URL.Query().Encode(), refreshSlowly
		return serve(ctx, r)
	}

	if err := h.checkForm(r); err != nil {
		return err
	}
	// A closed browser tab must not interrupt an action between its steps.
	ctx, cancel := context.WithTimeout(context.WithoutCancel(r.http.Context()), actionTimeout)
	defer cancel()
	h.addSnapshot(ctx, r)
	// Identify the server before the change, so that confirm can notice a failover.
	var server durable.Server
	if err := h.pool.QueryRow(ctx, `SELECT `+durable.Columns).Scan(server.Targets()...); err != nil {
		return err
	}
	r.changed = func() error { return h.confirm(ctx, server) } // request.done calls this at the end of an action
	return serve(ctx, r)
}

// confirm expires the shared snapshot, and waits until a synchronous standby has the change. The change's
// own commit does not prove that: PostgreSQL reports success even if its wait for the standby was cancelled.
func (h *Handler) confirm(ctx context.Context, server durable.Server) error {
	h.snapshots.expire()
	if err := h.barrier.Wait(ctx, server); err != nil {
		return &problem{
			Status: http.StatusServiceUnavailable, Title: "A failover can still undo this action",
			Text: "The standby of the database has not confirmed it. Check it again when the database has recovered.",
		}
	}
	return nil
}

// checkForm parses the form of a POST and verifies that one of our pages sent it.
func (h *Handler) checkForm(r *request) error {
	if refusal := h.public.Refusal(r.http, h.cfg.Logger); refusal != "" {
		return foreignForm(refusal)
	}
	r.http.Body = http.MaxBytesReader(r.w, r.http.Body, maxForm)
	if err := r.http.ParseForm(); err != nil {
		if _, ok := errors.AsType[*http.MaxBytesError](err); ok {
			return &problem{Status: http.StatusRequestEntityTooLarge, Title: "Nothing changed: the form is too large", Text: "Use the semel command for large payloads."}
		}
		return invalid("The form could not be read.")
	}
	if !hasToken(r.http, r.Access.Name) {
		h.cfg.Logger.WarnContext(r.http.Context(), "console refused a form without a valid token", slog.String("operator", r.Access.Name))
		text := "It is from another site or an earlier session, or the browser is blocking cookies. Load the page again, then repeat the action."
		if h.public.Secure() {
			text += " The cookie needs HTTPS, because the public address is " + h.public.String() + "."
		}
		return foreignForm(text)
	}
	return nil
}
