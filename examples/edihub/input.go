package main

import (
	_ "embed"
	"fmt"
	"math/rand/v2"
	"net/http"
	"slices"
	"strings"

	"github.com/semel-go/semel/examples/as2"
)

// invoic is an interchange with one invoice. The una interchange has two
// invoices and custom delimiters.
//
//go:embed invoic.edi
var invoic string

//go:embed una.edi
var una string

// post is a partner's request and its expected response.
type post struct {
	id     string // Message-ID, with its angle brackets or without
	from   string // AS2-From
	body   string
	header map[string]string // overrides the default headers

	accepted bool   // expect an MDN with disposition processed
	mismatch bool   // reuses an accepted Message-ID with different content
	wantText string // expected text of the refusal
	status   int    // expected status of a refusal without an MDN
}

// The names of partners.
const (
	acme   = "ACME"
	widget = "Widget Works" // has a space, so headers quote it
)

// twiceEvery makes partners send every third post twice, as after a lost response.
const twiceEvery = 3

// makePosts returns n valid interchanges mixed with duplicates and invalid
// posts. The output is deterministic.
func makePosts(n int) (posts []post) {
	random := rand.New(rand.NewPCG(1, 2))
	for i := 1; i <= n; i++ {
		p := post{id: fmt.Sprintf("<%05d@acme.example>", i), from: acme, body: interchange(invoic, i), accepted: true}
		if i%4 == 0 {
			p.id, p.from, p.body = fmt.Sprintf("%05d@widget.example", i), widget, interchange(una, i)
		}
		posts = append(posts, p)
		if i%twiceEvery == 0 {
			posts = append(posts, p)
		}
	}
	random.Shuffle(len(posts), func(i, j int) { posts[i], posts[j] = posts[j], posts[i] })
	for i, bad := range badPosts() { // spread among the valid posts
		posts = slices.Insert(posts, (i+1)*len(posts)/20, bad, bad)
	}
	return posts
}

func interchange(template string, i int) string {
	return strings.NewReplacer("00000000000778", fmt.Sprintf("%014d", i), "342459", fmt.Sprint(340000+i), "1020", fmt.Sprint(100+i)).Replace(template)
}

// badPosts returns posts that the hub refuses, and posts with invalid messages
// that the transform dead-letters.
func badPosts() []post {
	good := interchange(invoic, 90001)
	bad := func(id, body string) post { return post{id: "<" + id + "@acme.example>", from: acme, body: body} }
	with := func(p post, wantText string, headers ...string) post {
		p.wantText, p.header = wantText, map[string]string{}
		for i := 0; i < len(headers); i += 2 {
			p.header[headers[i]] = headers[i+1]
		}
		return p
	}
	acceptedAnyway := func(p post) post { p.accepted = true; return p }
	byStatus := func(p post, status int) post { p.status = status; return p }
	stranger := bad("stranger", good)
	stranger.from = "Stranger"
	nameless := bad("", good)
	nameless.id = ""
	return []post{
		acceptedAnyway(bad("segment-count", strings.Replace(good, "UNT+20", "UNT+21", 1))),
		acceptedAnyway(bad("value", strings.Replace(good, "QTY+47:", "QTY+47:A", 1))),
		acceptedAnyway(bad("type", strings.Replace(good, "INVOIC:D:97B", "ORDERS:D:97B", 1))),
		with(bad("empty", "UNB+UNOA:3+ACME:14+HUB:14+260105:1434+77'UNZ+0+77'"), "segment 2 (UNZ)"),
		with(bad("two", good+interchange(invoic, 90002)), "a second interchange"),
		with(bad("no-end", good[:len(good)-30]), "is truncated"),
		with(bad("html", "<html>it works</html>"), "has no terminator"),
		with(stranger, "unknown partner"),
		with(bad("signature", good), "a signed MDN is required", "Disposition-Notification-Options", "signed-receipt-protocol=required, pkcs7-signature"),
		with(bad("xml", good), "send application/edifact", "Content-Type", "application/xml"),
		byStatus(with(bad("later", good), "asynchronous MDNs are not supported", "Receipt-Delivery-Option", "http://partner.example/mdn"), http.StatusBadRequest),
		byStatus(with(nameless, "read header Message-ID"), http.StatusBadRequest),
	}
}

// changed returns a post that reuses an accepted Message-ID with different
// content.
func changed(posts []post) post {
	i := slices.IndexFunc(posts, func(p post) bool { return p.accepted && p.from == acme })
	p := posts[i]
	p.body, p.accepted, p.mismatch, p.wantText = interchange(invoic, 99999), false, true, "this Message-ID was already used for different content"
	return p
}

// key returns the hub's deduplication ID for the post.
func (p post) key() string {
	return messageID(&as2.Request{From: p.from, MessageID: strings.Trim(p.id, "<>")})
}
