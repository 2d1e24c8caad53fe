package handler_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/handler"
)

const (
	structuredType = "Application/CloudEvents+JSON; charset=UTF-8"
	attributes     = `{"specversion":"1.0","id":"7","source":"/shop","type":"paid","time":"2024-02-29T12:00:00Z","rank":3,"subject":null`
)

// One CloudEvent arrives in structured mode and in binary mode.
// Both give the same message.
func TestReadHeaders_StructuredCloudEvent(t *testing.T) {
	t.Parallel()

	for _, tt := range []struct{ members, contentType, data string }{
		{`,"data": {"a": 1.50} }`, "application/json", `{"a": 1.50}`},
		{`,"datacontenttype":"application/x+json","data":"a"}`, "application/x+json", `"a"`},
		{`,"datacontenttype":"text/xml","data":"\u003ca/>"}`, "text/xml", `<a/>`},
		{`,"data_base64":"AP8="}`, "application/octet-stream", "\x00\xff"},
		{`}`, "application/json", ""},
	} {
		binary := handler.Message{Payload: []byte(tt.data), Headers: texts("own", "x", "ce_id", "7", "ce_rank", "3", "ce_source", "/shop",
			"ce_specversion", "1.0", "ce_time", "2024-02-29T12:00:00Z", "ce_type", "paid", "content-type", tt.contentType)}
		arrived := handler.Message{Payload: []byte("\ufeff" + attributes + tt.members), Headers: texts("Content-Type", structuredType, "own", "x")}
		structured := arrived
		binary.ReadHeaders()
		structured.ReadHeaders()

		binary.Envelope = &arrived
		require.Equal(t, binary, structured)
	}
}

// An envelope that has an id in a header, or is invalid, stays as it arrived.
func TestReadHeaders_EnvelopeKept(t *testing.T) {
	t.Parallel()

	for payload, id := range map[string]string{
		attributes + `}`: "evt_1", attributes: "", attributes + `,"id":null}`: "", attributes + `,"data_base64":"*"}`: "", `null`: "", `[]`: "",
	} {
		msg := handler.Message{Payload: []byte(payload), Headers: texts("content-type", structuredType, "id", id)}
		want := msg
		want.ID, want.ContentType = id, structuredType
		msg.ReadHeaders()
		require.Equal(t, want, msg)
	}
}

func FuzzStructuredCloudEvent(f *testing.F) {
	f.Add([]byte(attributes + `,"data":1}`))
	f.Fuzz(func(t *testing.T, payload []byte) {
		msg := handler.Message{ContentType: structuredType, Payload: payload}
		msg.ReadHeaders()
		require.Equal(t, msg.Envelope != nil, msg.ID != "")
	})
}
