package erasure

import (
	"encoding/json"
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"
)

// A wrong match erases another person for good, and a missed one keeps data. PostgreSQL's word boundaries make both mistakes.
func TestFind(t *testing.T) {
	t.Parallel()

	tests := []struct {
		text                             string
		same, doubtful, similar, another []string
	}{
		{
			text: "cus_1",
			same: []string{
				"cus_1", `{"customer":"cus_1"}`, "renew_cus_1#0123456789012345", "renew:cus_1#0a1b", `"a\ncus_1"`, `"{\"a\":\"b\\ncus_1\"}"`, "no cus_1.", "'cus_1'",
				"cus_1's card", "/v1/cus_1/cards", "a%3Dcus_1%26b", `cus\u005f1`, "cus_10 cus_1", "\x0a\x05cus_1\x12", "客户cus_1的", `\x00cus_1`,
			},
			doubtful: []string{"admin_cus_1", "admin%5Fcus_1", "admin_cus_1#2", "renew:admin_cus_1#0123456789012345", "cus_1%252D2"},
			similar:  []string{"cus_1-2", "cus_1_2", "cus_1.2", "cus_1--2", "cus_1_", "eu-cus_1", "CUS_1", "cus_1@example.com", "cus_1%2D2", "\x0a\x05cus_12\x03"},
			another:  []string{"", "cus_10", "focus_1", "cus_1é", `cus_1\u0030`, "cus_", `\`, `cus_2\u12`, "100%"},
		},
		{
			text:    "ann@example.com",
			same:    []string{"Ann <Ann@Example.COM>", "mailto:ann@example.com.", "to=ann%40example.com&a=1", `\u003cann@example.com\u003e`},
			similar: []string{"jo_ann@example.com", "jo.ann@example.com", "jo-ann@example.com", "jo+ann@example.com", "o'ann@example.com", "ann@example.com.au"},
			another: []string{"joann@example.com", "ann@example.community"},
		},
		{text: "Zoë 𠮷田", same: []string{`"Zo\u00eb \ud842\udfb7\u7530"`}, similar: []string{"Zoë 𠮷田中"}},
		{
			text: "Zoë Müller", same: []string{"ZOË MÜLLER", "to=Zo%C3%AB+M%C3%BCller&a=1", "for+Zo%C3%AB+M%C3%BCller+and+Bob", "İ\xff zoë müller"},
			similar: []string{"Zoë Müller-Ray", "Zoë+Müller-Ray"}, another: []string{"ZOË MÜLLERIN", "Zoe Muller"},
		},
		// A bank writes names in capitals. These once stayed, because their lower case is another name.
		{
			text: "Ayşe Yılmaz", same: []string{"AYŞE YILMAZ", `"AY\u015eE YILMAZ"`, "to=AY%C5%9EE+YILMAZ&a=1", "ayşe yılmaz"},
			doubtful: []string{"FATMA AYŞE YILMAZ"}, another: []string{"Ayşe Yilmaz", "Ayşe+Yilmaz", "AYŞE YİLMAZ", "AYŞE YILMAZER"},
		},
		{text: "Ali Kır", same: []string{"ALI KIR", "ALİ KIR"}, another: []string{"Ali Kir", "ali kir", "ALİ KİR"}},
		{text: "Ali Kir", same: []string{"ALI KIR", "ALİ KİR"}, another: []string{"Ali Kır", "ALİ KIR"}},
		{text: "Jan Weiß", same: []string{"JAN WEISS", "JAN WEIß"}, another: []string{"Jan Weiss"}},
		{text: "kır_1", another: []string{"KIR_1"}},
		{text: "kır@example.com", another: []string{"KIR@EXAMPLE.COM"}},
		// An accent is one character with its letter, or a combining character. Both forms are the same name.
		{
			text: "Jos\u00e9 N\u00fa\u00f1ez",
			same: []string{
				"Jose\u0301 Nu\u0301n\u0303ez", "JOSE\u0301 N\u00daN\u0303EZ", `"Jose\u0301 Nu\u0301n\u0303ez"`, "to=Jose%CC%81+Nu%CC%81n%CC%83ez&a=1",
				"\xff\x0aJose\u0301 Nu\u0301n\u0303ez\x12",
			},
			doubtful: []string{"E\u0301rica Jose\u0301 Nu\u0301n\u0303ez"}, another: []string{"Jose Nunez", "Jose\u0300 Nu\u0301n\u0303ez"},
		},
		{text: "Jose\u0301 Nu\u0301n\u0303ez", same: []string{"Jos\u00e9 N\u00fa\u00f1ez", "Jos&eacute; N&uacute;&ntilde;ez"}},
		{text: "Ana Jose", another: []string{"Ana Jose\u0301", `Ana Jose\u0301`}},
		{text: "Νίκος", similar: []string{"ΝΊΚΟΣ"}},
		{text: "éric+a@example.com", same: []string{"Éric+a@example.com"}, another: []string{"éric a@example.com"}},
		{text: "0d809693-7a8e-4929-922e-9faca57951ba", same: []string{"0D809693-7A8E-4929-922E-9FACA57951BA"}},
		{
			text: "0d809693-7a8e-4929-922e-9faca57951ba",
			same: []string{"customer-0d809693-7a8e-4929-922e-9faca57951ba", "a_0d809693-7a8e-4929-922e-9faca57951ba_2.pdf"},
		},
		{
			text: "cus_NffrFeUfNV2Hib", same: []string{"eu-cus_NffrFeUfNV2Hib.2", "renew_cus_NffrFeUfNV2Hib"},
			similar: []string{"cus_nffrfeufnv2hib"}, another: []string{"cus_NffrFeUfNV2Hib2"},
		},
		{text: "507f1f77bcf86cd799439011", same: []string{"user-507f1f77bcf86cd799439011"}},
		{text: "cus_0d809693-7a8e-4929-922e-446655440000", same: []string{"eu-cus_0d809693-7a8e-4929-922e-446655440000"}},
		{text: "V1StGXR8_Z5jdHi6B-myT", doubtful: []string{"user-V1StGXR8_Z5jdHi6B-myT"}},
		{text: "&quot;", another: []string{`{"a":""}`}},
		{text: "Christopher1985", similar: []string{"jo.Christopher1985"}},
		{text: "user_000000000012", doubtful: []string{"admin_user_000000000012"}, similar: []string{"user_000000000012-2"}},
		{
			text: "Ann Lee", same: []string{`{"name":"Ann Lee"}`, "card of Ann Lee expired", "Bob, Ann Lee, Cy", "Mary Ann Lee and Ann Lee", `Mary\nAnn Lee`},
			doubtful: []string{"Mary Ann Lee", "Ann Lee Smith", "Mary+Ann+Lee", "Mary%20Ann%20Lee", "MARY ANN LEE", "mary ann lee", "Mary&nbsp; Ann Lee", "M. Ann Lee"},
		},
		{
			text:    "ann@example.com",
			same:    []string{"next=%2F%3Fto%3Dann%2540example.com%26a", "ann%252540example.com", "&lt;ann&#64;example.com&gt;", "ann@example.com&micro=1"},
			similar: []string{"jo%252Eann%2540example.com"}, another: []string{"ann%25252540example.com"},
		},
		{text: "O'Brien", same: []string{"<n>O&apos;Brien</n>", "O&#39;Brien", "O&amp;#x27;Brien", `O\u0026apos;Brien`}},
		{text: "Brien", doubtful: []string{"O&apos;Brien"}},
		{text: "tom.baker", same: []string{`CORP\tom.baker`, `{"a":"CORP\\tom.baker"}`, `CORP\tom%2Ebaker`}, doubtful: []string{`422: {"a":"b\tom.baker"}`}},
		{text: `CORP\tom.baker`, same: []string{`CORP\tom.baker`, `"CORP\\tom.baker"`, "CORP%5Ctom.baker"}},
		{text: "2012345", doubtful: []string{"a%2012345"}},
		{text: "王小明", same: []string{`{"name":"王小明"}`, `\u738b\u5c0f\u660e`}, doubtful: []string{"客户王小明的订单"}},
		{text: "김민수", same: []string{"김민수"}, doubtful: []string{"김민수님"}},
		{text: `"id": "aBcd"`, similar: []string{`"id": "abcd"`}},
		{text: "ann_lee", same: []string{"user ann_lee"}, similar: []string{"mary_ann_lee"}},
		{text: "+4915112345", same: []string{"tel:+4915112345", "%2B4915112345"}, another: []string{"+49151123456"}},
		{text: "a.*b[cd]", same: []string{"a.*b[cd]"}, another: []string{"axxxxxbc"}},
	}
	for _, tt := range tests {
		p, err := newPerson(nil, []string{tt.text})
		require.NoError(t, err)
		for want, values := range map[strength][]string{certain: tt.same, doubtful: tt.doubtful, similar: tt.similar, unrelated: tt.another} {
			for _, value := range values {
				if got := p.find([]byte(value)).strength; got != want {
					t.Errorf("%q in %q: the strength is %d, want %d", tt.text, value, got, want)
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
			require.Equal(t, certain, p.find(value).strength)
		}
	})
}

// An operator who saw only the first quote would keep the row.
func TestFind_QuotesEachDoubt(t *testing.T) {
	t.Parallel()

	p, err := newPerson(nil, []string{"Ann Lee"})
	require.NoError(t, err)
	require.Equal(t, "Mary Ann Lee | Dear Ann Lee", p.find([]byte("Mary Ann Lee, Dear Ann Lee, Mary Ann Lee")).quote)

	var many []byte
	for i := range 1000 {
		many = fmt.Appendf(many, "%d Mary Ann Lee,", i)
	}
	require.Regexp(t, `^.{400,500} \| \.\.\.$`, p.find(many).quote)
}

// A combining accent is no letter, so it does not make a short text long enough.
func TestNewPerson_CombiningAccentIsNoLetter(t *testing.T) {
	t.Parallel()

	_, err := newPerson(nil, []string{"Zoe\u0308"})

	require.ErrorContains(t, err, "at least 4 letters")
}
