package systemtest_test

import (
	"bufio"
	"bytes"
	"compress/gzip"
	"encoding/json"
	"fmt"
	"maps"
	"math/rand/v2"
	"net/http"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/dlq"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/internal/testkit"
	"github.com/semel-go/semel/internal/testkit/publicdata"
	"github.com/semel-go/semel/internal/testkit/services"
	"github.com/semel-go/semel/transports/webhook"
)

// Two processes receive GitHub webhooks, each three times, shuffled. One in
// twenty is poison. Each valid message takes effect once, and each poison
// message becomes a dead letter with its bytes intact.
func TestGitHub_CopiesAndPoison(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	t.Run("MadeUp", func(t *testing.T) {
		t.Parallel()
		requireOnceDespitePoison(t, madeUpGitHubMessages())
	})
	t.Run("Public", func(t *testing.T) {
		t.Parallel()
		requireOnceDespitePoison(t, publicGitHubMessages(t))
	})
}

func requireOnceDespitePoison(t *testing.T, payloads []*handler.Message) {
	poison := map[string]dlq.Reason{}
	var good []string
	for i, msg := range payloads {
		switch {
		case i%20 != 19:
			good = append(good, msg.ID)
		case i%40 == 19: // truncated JSON
			msg.Payload = msg.Payload[:len(msg.Payload)/2]
			poison[msg.ID] = dlq.Undecodable
		default:
			msg.Headers = handler.Headers{{Name: refuseHeader, Value: []byte{0, 0xff}}}
			poison[msg.ID] = dlq.Permanent
		}
	}
	seed := rand.Uint64()
	t.Logf("the order of the copies comes from seed %d", seed)
	sent := slices.Concat(payloads, payloads, payloads)
	rand.New(rand.NewPCG(seed, 0)).Shuffle(len(sent), func(i, j int) { sent[i], sent[j] = sent[j], sent[i] })

	eachBroker(t, func(t *testing.T, kind string) {
		b := setup(t, kind, destination{partitions: 6})
		half := len(sent) / 2
		send(t, b.broker, sent[:half]...)
		one := b.spawn(t, b.broker.sourceSpec())
		two := b.spawn(t, b.broker.sourceSpec())
		b.awaitEffects(t, len(good)/4)
		send(t, b.broker, sent[half:]...) // while both are consuming

		b.awaitEffects(t, len(good))
		testkit.Await(t, "all dead letters", func() bool { return len(b.allLetters(t)) >= len(poison) })
		one.Finish(t)
		two.Finish(t)
		b.consumeRest(t)

		b.requireOneEffectEach(t, good)
		letters := b.letters(t)
		require.ElementsMatch(t, slices.Collect(maps.Keys(poison)), slices.Collect(maps.Keys(letters)))
		for _, msg := range payloads {
			if letter := letters[msg.ID]; letter != nil {
				require.Equal(t, poison[msg.ID], letter.Reason, msg.ID)
				require.Equal(t, string(msg.Payload), string(letter.Message.Payload), msg.ID)
				require.Equal(t, string(msg.Key), string(letter.Message.Key), msg.ID)
				refused, ok := letter.Message.Headers.First(refuseHeader)
				require.Equal(t, poison[msg.ID] == dlq.Permanent, ok, msg.ID)
				require.True(t, !ok || string(refused) == "\x00\xff", "%s: the bytes of its header", msg.ID)
			}
		}
		if kind == onKafka { // a queue with two consumers has no order
			b.requireOrder(t, slices.DeleteFunc(slices.Clone(sent), func(msg *handler.Message) bool { return poison[msg.ID] != "" }))
		}
	})
}

// madeUpGitHubMessages returns payloads in the shape of GitHub's, of up to 25 KB.
// Their escapes, spaces and long numbers would not survive decoding and encoding again.
func madeUpGitHubMessages() []*handler.Message {
	const body = `{
  "action" : "created",
  "repository": {"id": 9007199254740993, "full_name": %q, "topics": [], "homepage": null},
  "sender": {"login": "zoë", "url": "https:\/\/example.com\/users\/zo\u00eb"},
  "comment": {"score": 1.50, "body": "%s"}
}
`
	events := []string{"ping", "push", "issues", "issue_comment", "pull_request", "release", "star"}
	var msgs []*handler.Message
	for i := range 60 {
		event, repository := events[i%len(events)], fmt.Sprint("example/repository-", i%9)
		comment := strings.Repeat(`<b>Größe</b> & \"日本語\" 🎉\r\n`, 10*i)
		msgs = append(msgs, &handler.Message{
			ID: fmt.Sprint(event, "/", i), Type: event, Key: []byte(repository), Source: "github",
			Payload: fmt.Appendf(nil, body, repository, comment),
		})
	}
	return msgs
}

// publicGitHubMessages returns the example payloads of the project octokit/webhooks.
func publicGitHubMessages(t *testing.T) []*handler.Message {
	t.Helper()
	unzipped, err := gzip.NewReader(bytes.NewReader(publicdata.Read(t, "github-webhooks.jsonl.gz")))
	require.NoError(t, err)

	var msgs []*handler.Message
	lines := bufio.NewScanner(unzipped)
	lines.Buffer(nil, 1<<20) // a line is a whole payload
	for lines.Scan() {
		var line struct{ Event, File, Body string }
		require.NoError(t, json.Unmarshal(lines.Bytes(), &line))
		var body struct {
			Repository struct {
				FullName string `json:"full_name"`
			}
		}
		require.NoError(t, json.Unmarshal([]byte(line.Body), &body))
		key := body.Repository.FullName
		if key == "" {
			key = line.Event
		}
		msgs = append(msgs, &handler.Message{
			ID: line.Event + "/" + line.File, Type: line.Event, Key: []byte(key), Source: "github", Payload: []byte(line.Body),
		})
	}
	require.NoError(t, lines.Err())
	require.Len(t, msgs, 271)
	return msgs
}

// GitHub sends a push of 18 MB, and both the endpoint and the consumer have their defaults.
// The push is accepted and handled.
func TestGitHub_LargePush(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b := setupDatabase(t)
	in := b.inbox(t, b.Pool, effect, inbox.Config{})
	e := b.endpoint(t, nil, webhook.GitHub("example-github-secret"), webhook.Config{Accept: in.Process, Timeout: waitTimeout})
	body := fmt.Appendf(nil, `{"commits":"%s"}`, bytes.Repeat([]byte("x"), services.Size(18<<20, 25<<20-len(`{"commits":""}`))))

	require.Equal(t, http.StatusOK, e.status(t, body, map[string]string{"X-GitHub-Event": "push", "X-GitHub-Delivery": "1"}))

	require.Equal(t, webhook.Stats{Processed: 1}, e.hook.Stats())
}

// GitHub sends one event to two apps or hooks, with one delivery id and different bodies.
// The second is a duplicate, while another body from the same hook stays a mismatch.
func TestGitHub_SharedDeliveryID(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	for _, header := range []string{"X-GitHub-Hook-ID", "X-GitHub-Hook-Installation-Target-ID", "X-Unrelated"} {
		t.Run(header, func(t *testing.T) {
			t.Parallel()

			b := setupDatabase(t)
			in := b.inbox(t, b.Pool, effect, inbox.Config{})
			e := b.endpoint(t, in, webhook.GitHub("example-github-secret"), webhook.Config{Timeout: waitTimeout})
			deliver := func(app int, ref string) {
				body := fmt.Appendf(nil, `{"ref":%q,"installation":{"id":%d}}`, ref, app)
				headers := map[string]string{"X-GitHub-Event": "push", "X-GitHub-Delivery": "1", header: fmt.Sprint(app)}
				require.Equal(t, http.StatusOK, e.status(t, body, headers))
			}

			deliver(1, "main")
			deliver(2, "main")
			require.Equal(t, webhook.Stats{Stored: 1, Duplicate: 1}, e.hook.Stats())
			startWorker(t, in)
			b.awaitEffects(t, 1)
			deliver(2, "main")
			require.Empty(t, b.letters(t))
			deliver(1, "other")

			require.Equal(t, webhook.Stats{Stored: 1, Duplicate: 2, Mismatch: 1}, e.hook.Stats())
			b.requireOneEffectEach(t, []string{"github:1"})
		})
	}
}
