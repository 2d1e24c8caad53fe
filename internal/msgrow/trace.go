package msgrow

import (
	"regexp"
	"slices"
	"strings"

	"github.com/semel-go/semel/handler"
)

// Limits of W3C Trace Context (https://github.com/w3c/trace-context).
const (
	// maxTrace is the length of tracestate that the standard asks to forward. It also bounds a traceparent
	// of a future version, which may have further fields.
	maxTrace = 512

	// maxTraceEntries is the highest number of entries in a tracestate.
	maxTraceEntries = 32

	// longTraceEntry is the length above which an entry is removed first.
	longTraceEntry = 128
)

// traceparent matches version, trace id, span id and flags, and the further fields of a future version.
var traceparent = regexp.MustCompile(`^([0-9a-f]{2})-([0-9a-f]{32})-([0-9a-f]{16})-[0-9a-f]{2}(-[!-~]*)?$`)

// IsTrace reports whether h is a traceparent or tracestate, in any letter case.
func IsTrace(h handler.Header) bool {
	return strings.EqualFold(h.Name, handler.HeaderTraceparent) || strings.EqualFold(h.Name, handler.HeaderTracestate)
}

// Trace returns the trace context in headers that is safe to forward: nothing,
// a traceparent, or a traceparent and a tracestate. altered reports that a part
// was removed.
func Trace(headers handler.Headers) (trace handler.Headers, altered bool) {
	var parents, states []string
	for _, h := range headers {
		switch {
		case strings.EqualFold(h.Name, handler.HeaderTraceparent):
			parents = append(parents, string(h.Value))
		case strings.EqualFold(h.Name, handler.HeaderTracestate):
			states = append(states, string(h.Value))
		}
	}
	if len(parents) == 0 || TraceID(parents[0]) == "" {
		return nil, len(parents)+len(states) > 0
	}
	trace = handler.Headers{{Name: handler.HeaderTraceparent, Value: []byte(parents[0])}}
	received := strings.Join(states, ",")
	state := boundState(received)
	if state != "" {
		trace = append(trace, handler.Header{Name: handler.HeaderTracestate, Value: []byte(state)})
	}
	return trace, len(parents) > 1 || state != received
}

// TraceID returns the trace id of a traceparent, or "" if it is invalid.
func TraceID(parent string) string {
	if len(parent) > maxTrace {
		return ""
	}
	parts := traceparent.FindStringSubmatch(parent)
	if parts == nil {
		return ""
	}
	version, trace, span, extension := parts[1], parts[2], parts[3], parts[4]

	// The standard forbids version ff, further fields in version 00, and ids that are all zeros.
	badVersion := version == "ff" || version == "00" && extension != ""
	zeroID := strings.Trim(trace, "0") == "" || strings.Trim(span, "0") == ""
	if badVersion || zeroID {
		return ""
	}
	return trace
}

// boundState returns a tracestate within the limits. It removes whole entries: malformed ones, then long
// ones, then the last ones.
func boundState(state string) string {
	var entries []string
	intact := len(state) <= maxTrace
	for entry := range strings.SplitSeq(state, ",") {
		entry = strings.Trim(entry, " \t")
		switch {
		case entry == "":
		case len(entries) == maxTraceEntries || !isTraceEntry(entry):
			intact = false
		default:
			entries = append(entries, entry)
		}
	}
	if intact {
		return state
	}

	// While the text is too long, remove entries from its end: first only long ones, then any.
	for _, longest := range [...]int{longTraceEntry, 0} {
		for i := len(entries) - 1; i >= 0 && len(strings.Join(entries, ",")) > maxTrace; i-- {
			if len(entries[i]) > longest {
				entries = slices.Delete(entries, i, i+1)
			}
		}
	}
	return strings.Join(entries, ",")
}

// isTraceEntry reports whether entry is key=value in printable ASCII, and not too long.
func isTraceEntry(entry string) bool {
	unprintable := func(c rune) bool { return c < ' ' || c > '~' }
	return len(entry) <= maxTrace && strings.IndexByte(entry, '=') >= 1 && !strings.ContainsFunc(entry, unprintable)
}
