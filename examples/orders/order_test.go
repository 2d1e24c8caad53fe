package main

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/examples/edifact"
)

// An order states a price for 100 units, or in another unit or currency.
// The total is right, or the error names the cause.
func TestReadOrder_Prices(t *testing.T) {
	t.Parallel()

	tests := []struct{ name, old, new, want, wantText string }{
		{name: "Basis", old: "AAA:3.95", new: "AAA:12.50:::100", want: "52.75 EUR"},
		{name: "BasisWithUnit", old: "AAA:19.90", new: "AAA:199:CT:NTP:10:MTR", want: "144.55 EUR"},
		{name: "Pieces", old: "AAA:3.95", new: "AAA:395:::100:PCE", want: "144.55 EUR"},
		{name: "Currency", old: "CUX+2:EUR", new: "CUX+1:USD", want: "144.55 USD"},
		{name: "ZeroBasis", old: "AAA:3.95", new: "AAA:3.95:::0", wantText: "price basis"},
		{name: "OtherUnit", old: "AAA:19.90", new: "AAA:19.90:::1:KGM", wantText: `the price is per "KGM"`},
		{name: "TwoQuantities", old: "AAA:3.95", new: "AAA:3.95'SCC+1'QTY+21:4", wantText: "second QTY+21"},
		{name: "TwoPrices", old: "AAA:3.95", new: "AAA:3.95'PRI+AAA:3", wantText: "second PRI+AAA"},
		{name: "TwoCurrencies", old: "AAA:3.95", new: "AAA:3.95'CUX+2:USD", wantText: "two currencies"},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()

			_, orders, err := intake{parser: edifact.Parser{Lenient: true}}.read([]byte(strings.Replace(goodInterchange(t), tt.old, tt.new, 1)))

			if tt.wantText != "" {
				require.ErrorContains(t, err, tt.wantText)
				return
			}
			require.NoError(t, err)
			require.Equal(t, tt.want, orders[0].Total.FloatString(2)+" "+orders[0].Currency)
		})
	}
}
