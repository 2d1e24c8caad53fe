package webhook

import (
	"context"
	"log/slog"
	"strings"
	"sync"
	"time"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/internal/display"
	"github.com/semel-go/semel/internal/redact"
)

// logInterval is the minimum time between two warnings of one kind. Without it,
// unauthenticated clients could flood the log.
const logInterval = time.Minute

// logLimiter allows one log line per logInterval and counts the suppressed
// lines.
type logLimiter struct {
	// mu guards the fields below.
	mu         sync.Mutex
	next       time.Time
	suppressed int
}

// allow reports whether a line may be logged, and how many were suppressed
// since the last one.
func (m *logLimiter) allow(now time.Time) (suppressed int, ok bool) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if now.Before(m.next) {
		m.suppressed++
		return 0, false
	}
	suppressed = m.suppressed
	m.suppressed = 0
	m.next = now.Add(logInterval)
	return suppressed, true
}

// refusalLimiters has a limiter for each reason and failed check. The zero value works.
type refusalLimiters struct {
	// mu guards byCause.
	mu      sync.Mutex
	byCause map[refusalCause]*logLimiter
}

type refusalCause struct {
	end   disposition // how the request ended, which is the reason for the refusal
	check string      // the text of a [checkError], or ""
}

func (l *refusalLimiters) of(cause refusalCause) *logLimiter {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.byCause == nil {
		l.byCause = map[refusalCause]*logLimiter{}
	}
	if l.byCause[cause] == nil {
		l.byCause[cause] = &logLimiter{}
	}
	return l.byCause[cause]
}

func (h *Handler) logRefused(ctx context.Context, end disposition, check string) {
	suppressed, ok := h.refused.of(refusalCause{end, check}).allow(time.Now())
	if !ok {
		return
	}
	attrs := []slog.Attr{slog.String("endpoint", h.cfg.Endpoint), slog.String("reason", answers[end].text)}
	if check != "" {
		attrs = append(attrs, slog.String("check", check))
	}
	h.cfg.Logger.LogAttrs(ctx, slog.LevelWarn, "webhook refused", append(attrs, slog.Int("more_since_last", suppressed))...)
}

func (h *Handler) logNotStored(ctx context.Context, id, kind string, err error) {
	if suppressed, ok := h.failed.allow(time.Now()); ok {
		h.cfg.Logger.WarnContext(ctx, "could not store a webhook: asking the sender to retry", slog.String("endpoint", h.cfg.Endpoint),
			slog.String("message_id", truncate(id)), slog.String("message_type", truncate(kind)),
			slog.Any("error", redact.URLs(err)), slog.Int("more_since_last", suppressed))
	}
}

func (h *Handler) logSettled(ctx context.Context, id, kind string, outcome handler.Outcome, took time.Duration) {
	if h.cfg.Logger.Enabled(ctx, slog.LevelDebug) {
		h.cfg.Logger.DebugContext(ctx, "webhook accepted", slog.String("endpoint", h.cfg.Endpoint), slog.String("message_id", truncate(id)),
			slog.String("message_type", truncate(kind)), slog.String("outcome", outcome.String()), slog.Duration("took", took))
	}
}

func (h *Handler) logKeyLacksAccount() {
	h.cfg.Logger.Warn("event of a connected account has no account in its key: use webhook.StripeConnect", slog.String("endpoint", h.cfg.Endpoint))
}

func (h *Handler) logConnectedTest() {
	h.cfg.Logger.Warn("test events of connected accounts are dropped: in a sandbox, set Config.StripeSandbox", slog.String("endpoint", h.cfg.Endpoint))
}

func (h *Handler) logAlarmsOff() {
	h.cfg.Logger.Warn("refused or dropped webhooks will not appear in semel status or alerts: pass the inbox itself to NewHandler, and your wrapper as Config.Accept", slog.String("endpoint", h.cfg.Endpoint))
}

func (h *Handler) logReadTimeoutOff() {
	h.cfg.Logger.Warn("webhook ReadTimeout is off: give your middleware's ResponseWriter an Unwrap method, or set the server's ReadTimeout",
		slog.String("endpoint", h.cfg.Endpoint))
}

// truncate shortens untrusted text for a log line. It returns a copy, because a log handler may export the
// line after the server has reused the memory of the request.
func truncate(text string) string { return strings.Clone(display.Cut(text, 255)) }

// logIgnored warns once about each type that [Config.Types] drops. After a rollback to an older release of
// the application, Types may lack a type that the consumer needs.
func (h *Handler) logIgnored(ctx context.Context, e event) {
	if e.ping { // GitHub's ping is ignored by default, so dropping it is no sign of a mistake
		return
	}
	if kind, isFirst := h.ignoredTypes.First(e.kind); isFirst {
		h.cfg.Logger.WarnContext(ctx, "type is not in Types: its webhooks are dropped", slog.String("endpoint", h.cfg.Endpoint), slog.String("type", kind))
	}
}
