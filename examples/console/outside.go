package main

import (
	"html/template"
	"net/http"

	"github.com/semel-go/semel/internal/testkit/shop"
)

const outsidePage = `<!DOCTYPE html>
<html lang="en"><head><meta charset="utf-8"><meta name="viewport" content="width=device-width, initial-scale=1">
<title>The world outside</title><link rel="stylesheet" href="console/style.css"></head>
<body><main><h1>The world outside</h1>
<p class="lead">These buttons stand for deploys and phone calls. They touch no message: do that on <a href="console/">the operator's page</a>.</p>
{{range .Fixes}}<form method="post" class="more"><button name="fix" value="{{.Incident}}"{{if .Done}} disabled{{end}}>{{.Text}}</button>{{if .Done}} done{{end}}</form>{{end}}
<section><h2>Answers of other teams</h2>
<p>Payments: the first content of each payment is right. Invoices: we created no invoice during the outage. Broker: the size limit is raised.</p></section>
{{with .Result}}<pre>RESULT dead={{.Dead}} waiting={{.Waiting}} unpublished={{.Unpublished}} unknown_calls={{.UnknownCalls}} doubled={{.Doubled}}</pre>{{end}}
</main></body></html>`

// outside is the page on which the operator removes the outside causes.
type outside struct{ shop *shop.Shop }

type fix struct {
	Incident shop.Incident
	Text     string
	Done     bool
}

func (o outside) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	if r.Method == http.MethodPost {
		if err := o.shop.Fix(shop.Incident(r.FormValue("fix"))); err != nil {
			http.Error(w, err.Error(), http.StatusBadRequest)
			return
		}
		http.Redirect(w, r, "/outside", http.StatusSeeOther)
		return
	}
	result, err := o.shop.Result(r.Context())
	if err != nil {
		http.Error(w, err.Error(), http.StatusServiceUnavailable)
		return
	}
	fixes := []fix{
		{Incident: shop.BadDeploy, Text: "Roll shipping back"},
		{Incident: shop.Outage, Text: "Bring invoices.example back"},
		{Incident: shop.OldKey, Text: "Give refunds the new API key"},
		{Incident: shop.NewFormat, Text: "Deploy a search-index that accepts the new format"},
		{Incident: shop.Duplicates, Text: "Stop the producer that resends payments"},
		{Incident: shop.NoBroker, Text: "Start the broker"},
		{Incident: shop.NoTemplate, Text: "Restore the template of the receipts"},
		{Incident: shop.Accounts, Text: "Restore two accounts at the bank, raise the limit of a third, and renew the card of cus_1"},
	}
	for i := range fixes {
		fixes[i].Done = !o.shop.IsBroken(fixes[i].Incident)
	}
	page := template.Must(template.New("").Parse(outsidePage))
	_ = page.Execute(w, map[string]any{"Fixes": fixes, "Result": result}) // fails only if the browser is gone
}
