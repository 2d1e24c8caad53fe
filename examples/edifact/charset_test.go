package edifact_test

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/examples/edifact"
)

// An editor saves an interchange that declares UNOC in another encoding.
// The parser reads the same text, or its error names the encoding.
func TestParse_SavedForms(t *testing.T) {
	t.Parallel()

	with := func(text string) string { return strings.Replace(order, "second", text, 1) }
	saved := with("Müller")
	wide := strings.Join(strings.Split(order, ""), "\x00") + "\x00"
	tests := []struct{ name, data, wantText string }{
		{name: "UTF8", data: saved},
		{name: "Mark", data: "\ufeff" + saved},
		{name: "MarkBeforeUNA", data: "\ufeff\r\nUNA:+.? '" + saved},
		{name: "MacLineEnds", data: strings.ReplaceAll(saved, "\n", "\r")},
		{name: "EndOfFileMark", data: saved + "\x1a"},
		{name: "UTF16", data: "\xff\xfe" + wide, wantText: "UTF-16"},
		{name: "UTF16WithoutMark", data: wide, wantText: "UTF-16"},
		{name: "Windows1252", data: with("5 \x80"), wantText: "Windows-1252"},
		{name: "WrappedInsideCharacter", data: with("M\xc3\n\xbcller"), wantText: "not valid UTF-8"},
		{name: "UNOA", data: strings.Replace(saved, "UNOC", "UNOA", 1), wantText: "ASCII"},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()

			in, err := edifact.Parse([]byte(tt.data))

			if tt.wantText != "" {
				require.ErrorContains(t, err, tt.wantText)
				return
			}
			require.NoError(t, err)
			require.Equal(t, "Müller line", in.Messages[0].Segments[1].Component(4, 2))
		})
	}
}
