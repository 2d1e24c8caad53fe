package main

import (
	"math/big"
	"os"
	"strings"
	"sync"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/examples/edifact"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/internal/testkit/publicdata"
)

func goodInterchange(t *testing.T) string {
	t.Helper()
	data, err := samples.ReadFile("interchanges/good.edi")
	require.NoError(t, err)
	return string(data)
}

// The order, its event and the claim commit together. A resend is a duplicate.
func TestIntake(t *testing.T) {
	t.Parallel()
	b := setup(t, false)
	good := goodInterchange(t)

	require.Equal(t, handler.Processed, b.process(t, good))
	require.Equal(t, handler.Duplicate, b.process(t, good))

	require.Equal(t, []string{"ORD-4012345000009-PO-77001 144.55 EUR RECEIVED"}, b.Texts(t, `SELECT concat_ws(' ', id, total, currency, status) FROM orders`))
	require.Equal(t, 1, b.Number(t, `SELECT count(*) FROM orders WHERE raw LIKE 'UNH+1+%Saddle 12?+1%UNT+20+1''' AND partner = '4012345000009'`))
	require.Equal(t, []string{`Order ORD-4012345000009-PO-77001 OrderReceived 4012345000009/4399902000005/1000001 ` +
		`{"order_id":"ORD-4012345000009-PO-77001","partner":"4012345000009","number":"PO-77001","currency":"EUR","total":"144.55","lines":2}`},
		b.Texts(t, `SELECT concat_ws(' ', aggregatetype, aggregateid, type, correlation_id, convert_from(payload, 'UTF8')) FROM semel.outbox`))
	require.Equal(t, []string{"Fahrradhandel Pedal 1"}, b.Texts(t, `SELECT partner || ' ' || orders FROM interchanges`))
	require.Empty(t, b.errors(t))
}

// An invalid interchange has no effect. Its dead letter names the position of
// the error.
func TestIntake_Refuses(t *testing.T) {
	t.Parallel()
	good := goodInterchange(t)
	wrongCount, err := samples.ReadFile("interchanges/wrong-count.edi")
	require.NoError(t, err)
	replace := func(pairs ...string) string { return strings.NewReplacer(pairs...).Replace(good) }

	tests := []struct {
		name, data string
		wantText   []string
	}{
		{name: "Nothing", wantText: []string{"bad_id: ", "byte 0: the interchange is empty"}},
		{name: "OtherFormat", data: "<order/>", wantText: []string{"bad_id: ", "segment 1, byte 0: the segment has no terminator"}},
		{name: "SegmentCount", data: string(wrongCount), wantText: []string{"undecodable: ", "segment 14 (UNT), element 1, byte 295: declares 21 segments, found 13"}},
		{name: "Empty", data: "UNB+UNOA:3+4012345000009+X+261130:0915+1'UNZ+0+1'", wantText: []string{"undecodable: ", "segment 2 (UNZ)", "there is no message"}},
		{name: "Two", data: good + good, wantText: []string{"undecodable: ", "a second interchange begins"}},
		{name: "Quantity", data: replace("21:24'", "21:1020A'"), wantText: []string{"undecodable: ", `segment 13 (QTY), element 1, byte 416: "1020A" is not a number`}},
		{name: "NegativeQuantity", data: replace("21:24'", "21:-24'"), wantText: []string{`segment 13 (QTY), element 1`, `"-24" is negative`}},
		{name: "Price", data: replace("AAA:3.95", "AAA:"), wantText: []string{`segment 14 (PRI), element 1`, `"" is not a number`}},
		{name: "All", data: replace("21:24'", "21:x'", "AAA:19.90", "AAA:y"), wantText: []string{"segment 13 (QTY)", "segment 18 (PRI)"}},
		{name: "NoQuantity", data: replace("QTY+21:24", "QTY+59:24"), wantText: []string{"segment 11 (LIN), byte ", "the line has no quantity"}},
		{name: "NoPrice", data: replace("PRI+AAA:3", "PRI+AAB:3"), wantText: []string{"segment 11 (LIN), byte ", "the line has no price"}},
		{name: "LineCount", data: replace("CNT+2:2", "CNT+2:3"), wantText: []string{"segment 20 (CNT), element 1", `declares "3" lines, found 2`}},
		{name: "NoNumber", data: replace("BGM+220+PO-77001", "BGM+220+"), wantText: []string{"segment 2 (UNH)", "no order number"}},
		{name: "NoLine", data: replace("LIN+", "XIN+", "CNT+2:2", "CNT+2:0"), wantText: []string{"segment 2 (UNH)", "has no line"}},
		{name: "OtherType", data: replace("ORDERS", "INVOIC"), wantText: []string{"segment 2 (UNH), element 2", `"INVOIC"`}},
		{name: "UnknownPartner", data: replace("UNB+UNOC:3+4012345000009", "UNB+UNOC:3+9999999000000"), wantText: []string{"permanent: segment 1 (UNB), element 2, byte 21", `"9999999000000" is not a partner`}},
		{name: "TwiceInOne", data: replace("UNZ+1", "UNH+2+ORDERS:D:96A'BGM+220+PO-77001'LIN+1'QTY+21:1'PRI+AAA:1'UNS+S'UNT+7+2'UNZ+2"), wantText: []string{"segment 22 (UNH)", "in the interchange twice"}},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()
			b := setup(t, false)

			require.Equal(t, handler.Dead, b.process(t, tt.data))

			refused := b.errors(t)
			require.Len(t, refused, 1)
			for _, wantText := range tt.wantText {
				require.Contains(t, refused[0], wantText)
			}
			require.Zero(t, b.Number(t, `SELECT (SELECT count(*) FROM orders) + (SELECT count(*) FROM interchanges) + (SELECT count(*) FROM semel.outbox)`))
			require.Equal(t, tt.data, b.Texts(t, `SELECT convert_from(payload, 'UTF8') FROM semel.dead_letters`)[0])
		})
	}
}

// One order is booked once, also if it comes in two interchanges at the same time.
func TestIntake_SameOrder(t *testing.T) {
	t.Parallel()
	b := setup(t, false)
	good := goodInterchange(t)

	var both sync.WaitGroup
	outcomes := make([]handler.Outcome, 2)
	for i, ref := range []string{"1000001", "1000009"} {
		both.Go(func() {
			outcomes[i], _ = b.in.Process(t.Context(), &handler.Message{Payload: []byte(strings.ReplaceAll(good, "1000001", ref))})
		})
	}
	both.Wait()

	require.ElementsMatch(t, []handler.Outcome{handler.Processed, handler.Dead}, outcomes)
	require.Equal(t, []string{`permanent: order "ORD-4012345000009-PO-77001" was received before, in another interchange`}, b.errors(t))
	require.Equal(t, 1, b.Number(t, `SELECT count(*) FROM orders`))
	require.Equal(t, 1, b.Number(t, `SELECT count(*) FROM semel.outbox`))
}

// A reused reference with different content is reported as a mismatch.
func TestIntake_ReferenceUsedTwice(t *testing.T) {
	t.Parallel()
	b := setup(t, false)
	good := goodInterchange(t)
	require.Equal(t, handler.Processed, b.process(t, good))

	require.Equal(t, handler.Mismatch, b.process(t, strings.Replace(good, "PO-77001", "PO-77009", 1)))

	require.Len(t, b.errors(t), 1)
	require.Equal(t, 1, b.Number(t, `SELECT count(*) FROM orders`))
}

// The message declares more segments than it has. A strict intake refuses it, and
// a lenient one warns.
func TestIntake_WrongSegmentCount(t *testing.T) {
	t.Parallel()

	t.Run("MadeUp", func(t *testing.T) {
		t.Parallel()
		data, err := samples.ReadFile("interchanges/wrong-count.edi")
		require.NoError(t, err)
		requireOnlyLenientAccepts(t, string(data), "ORD-4012345000009-PO-77002 116.00",
			"segment 14 (UNT), element 1, byte 295: declares 21 segments, found 13")
	})
	t.Run("Public", func(t *testing.T) {
		t.Parallel()
		data := publicdata.Read(t, "edifact/orders-with-group.edi")
		requireOnlyLenientAccepts(t, string(data), "ORD-5400110000009-C1441747 3686.40",
			"segment 20 (UNT), element 1, byte 549: declares 21 segments, found 18")
	})
}

func requireOnlyLenientAccepts(t *testing.T, interchange, orderAndTotal, flaw string) {
	t.Helper()
	strict := setup(t, false)
	require.Equal(t, handler.Dead, strict.process(t, interchange))
	require.Contains(t, strict.errors(t)[0], flaw)

	lenient := setup(t, true)
	require.Equal(t, handler.Processed, lenient.process(t, interchange))
	require.Empty(t, lenient.errors(t))
	require.Equal(t, []string{orderAndTotal}, lenient.Texts(t, `SELECT id || ' ' || total FROM orders`))
	require.Equal(t, []string{flaw}, lenient.Texts(t, `SELECT unnest(warnings) FROM interchanges`))
}

// The generated files have the documented mix of valid and invalid
// interchanges.
func TestGenerateFiles(t *testing.T) {
	t.Parallel()
	files, err := generateFiles(60)
	require.NoError(t, err)

	good, orders, total := 0, 0, new(big.Rat)
	for _, f := range files {
		_, all, err := intake{parser: edifact.Parser{MaxBytes: maxFile}}.read(f.data)
		if err != nil {
			continue
		}
		good++
		orders += len(all)
		for _, o := range all {
			total.Add(total, o.Total)
		}
	}

	require.Len(t, files, 2+60+10+2+10)
	require.Equal(t, 1+60+10+3, good, "valid files, duplicates, and three that are refused only after parsing")
	require.Equal(t, 1, total.Sign())
	require.Greater(t, orders, 180)
}

// A leading dot is removed from input names, because the source ignores hidden
// files.
func TestReadFiles_HiddenName(t *testing.T) {
	t.Parallel()
	name := t.TempDir() + "/.orders.edi"
	require.NoError(t, os.WriteFile(name, []byte("UNB"), 0o600))

	files, err := options{input: name}.readFiles()

	require.NoError(t, err)
	require.Equal(t, []file{{"orders.edi", []byte("UNB")}}, files)
}
