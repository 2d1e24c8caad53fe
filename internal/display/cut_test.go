package display_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/internal/display"
)

func TestCut(t *testing.T) {
	t.Parallel()

	tests := []struct {
		name, text string
		size       int
		want       string
	}{
		{name: "Fits", text: "a€", size: 4, want: "a€"},
		{name: "ASCII", text: "abcde", size: 4, want: "abcd"},
		{name: "Zero", text: "a", size: 0, want: ""},
		{name: "AfterACharacter", text: "a€b", size: 4, want: "a€"},
		{name: "AfterItsFirstByte", text: "a€", size: 2, want: "a"},
		{name: "BeforeItsLastByte", text: "a😀", size: 4, want: "a"},
		{name: "InTheFirstCharacter", text: "€", size: 2, want: ""},
		{name: "InvalidBytesStay", text: "a\x80\x80\x80", size: 2, want: "a\x80"},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()

			require.Equal(t, tt.want, display.Cut(tt.text, tt.size))
		})
	}
}
