package erasure

import (
	"encoding/json"
	"testing"

	"github.com/stretchr/testify/require"
)

// A wrong match erases another person for good, and a missed one keeps data. PostgreSQL's word boundaries make both mistakes.
func TestFind(t *testing.T) {
	t.Parallel()

	tests := []struct {
		text                   string
		same, similar, another []string
	}{
		{
			text: "cus_1",
			same: []string{
				"cus_1", `{"customer":"cus_1"}`, "renew_cus_1", "renew:cus_1#0a1b", `"a\ncus_1"`, `"{\"a\":\"b\\ncus_1\"}"`, "no cus_1.", "'cus_1'",
				"cus_1's card", "/v1/cus_1/cards", "a%3Dcus_1%26b", `cus\u005f1`, "cus_10 cus_1", "\x0a\x05cus_1\x12", "客户cus_1的", `\x00cus_1`,
			},
			similar: []string{"cus_1-2", "cus_1_2", "cus_1.2", "cus_1--2", "cus_1_", "eu-cus_1", "CUS_1", "cus_1@example.com", "cus_1%2D2", "\x0a\x05cus_12\x03"},
			another: []string{"", "cus_10", "focus_1", "cus_1é", `cus_1\u0030`, "cus_", `\`, `cus_2\u12`, "100%"},
		},
		{
			text:    "ann@example.com",
			same:    []string{"Ann <Ann@Example.COM>", "mailto:ann@example.com.", "to=ann%40example.com&a=1", `\u003cann@example.com\u003e`},
			similar: []string{"jo_ann@example.com", "jo.ann@example.com", "jo-ann@example.com", "jo+ann@example.com", "o'ann@example.com", "ann@example.com.au"},
			another: []string{"joann@example.com", "ann@example.community"},
		},
		{text: "Zoë 𠮷田", same: []string{`"Zo\u00eb \ud842\udfb7\u7530"`}, similar: []string{"Zoë 𠮷田中"}},
		{
			text: "Zoë Müller", same: []string{"ZOË MÜLLER", "to=Zo%C3%AB+M%C3%BCller&a=1", "Dear+Zo%C3%AB+M%C3%BCller+and+Bob", "İ\xff zoë müller"},
			similar: []string{"Zoë Müller-Ray", "Zoë+Müller-Ray"}, another: []string{"ZOË MÜLLERIN", "Zoe Muller"},
		},
		{text: "Νίκος", similar: []string{"ΝΊΚΟΣ"}},
		{text: "éric+a@example.com", same: []string{"Éric+a@example.com"}, another: []string{"éric a@example.com"}},
		{text: "0d809693-7a8e-4929-922e-9faca57951ba", same: []string{"0D809693-7A8E-4929-922E-9FACA57951BA"}},
		{text: `"id": "aBcd"`, similar: []string{`"id": "abcd"`}},
		{text: "ann_lee", same: []string{"user ann_lee"}, similar: []string{"mary_ann_lee"}},
		{text: "+4915112345", same: []string{"tel:+4915112345", "%2B4915112345"}, another: []string{"+49151123456"}},
		{text: "a.*b[cd]", same: []string{"a.*b[cd]"}, another: []string{"axxxxxbc"}},
	}
	for _, tt := range tests {
		p, err := newPerson(nil, []string{tt.text})
		require.NoError(t, err)
		for want, values := range map[[2]bool][]string{{true, false}: tt.same, {false, true}: tt.similar, {false, false}: tt.another} {
			for _, value := range values {
				found, similar := p.find([]byte(value))
				if got := [2]bool{found, similar != ""}; got != want {
					t.Errorf("%q in %q: found and similar are %v, want %v", tt.text, value, got, want)
				}
			}
		}
	}
}

func FuzzFind(f *testing.F) {
	f.Add(`\ud842\u`, "%4")
	f.Fuzz(func(t *testing.T, before, after string) {
		p, err := newPerson([]string{"cus_1"}, nil)
		require.NoError(t, err)
		text := before + " cus_1 " + after
		quoted, err := json.Marshal(text)
		require.NoError(t, err)

		for _, value := range [][]byte{[]byte(text), quoted} {
			found, _ := p.find(value)
			require.True(t, found)
		}
	})
}
