package display_test

import (
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/internal/display"
)

func TestTypeLog_IsBounded(t *testing.T) {
	t.Parallel()

	var log display.TypeLog
	var texts []string
	for n := range 4000 {
		if text, isFirst := log.First(strconv.Itoa(n/2) + strings.Repeat("x", 2000)); isFirst {
			texts = append(texts, text)
		}
	}

	require.Len(t, texts, 201)
	require.Equal(t, "199"+strings.Repeat("x", 197), texts[199])
	require.Equal(t, "(further types are not logged)", texts[200])
}
