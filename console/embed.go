package console

import (
	"embed"
	"html/template"
	"net/http"

	"github.com/semel-go/semel/internal/brokers/producers"
	"github.com/semel-go/semel/internal/operator/actions"
)

var (
	//go:embed assets
	assets embed.FS

	//go:embed templates
	templates embed.FS

	//go:embed queries
	queries embed.FS
)

func parsePages() *template.Template {
	return template.Must(template.New("").Funcs(template.FuncMap{
		"name": isolated, "quoted": quoted, "clip": clip, "number": number, "count": count, "pick": pick, "span": span, "link": link,
		"reason": reasonText, "headline": headline, "uuid": uuidText, "timerName": producers.TimerName,
		"callLink": callLink, "eventLink": eventLink,
		"beforeRetryEvent":   actions.BeforeRetryEvents,
		"beforeDiscardEvent": actions.BeforeDiscardEvents, "beforeRunGroup": actions.BeforeRunGroup, "beforeRetire": actions.BeforeRetire,
		"beforeDrain": actions.BeforeDrain, "beforeRunNow": actions.BeforeRunNow,
	}).ParseFS(templates, "templates/*.html"))
}

// serveAsset reports whether segment, the last part of the path, names an asset. If so, it serves the asset
// without authorization: assets hold no data, and the page that refuses a visitor needs them too.
func serveAsset(w http.ResponseWriter, r *http.Request, segment string) bool {
	contentType, ok := map[string]string{
		"style.css": "text/css; charset=utf-8", "app.js": "text/javascript; charset=utf-8", "icon.svg": "image/svg+xml",
	}[segment]
	if !ok {
		return false
	}
	data, _ := assets.ReadFile("assets/" + segment) // embedded above
	w.Header().Set("Content-Type", contentType)
	w.Header().Set("Cache-Control", "private, max-age=60")
	if r.Method != http.MethodHead {
		_, _ = w.Write(data) // fails only if the browser is gone
	}
	return true
}
