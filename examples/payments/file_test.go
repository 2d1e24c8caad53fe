package main

import (
	"errors"
	"io"
	"strings"
	"testing"
	"testing/iotest"

	"github.com/stretchr/testify/require"
	"golang.org/x/text/encoding/unicode"
)

const (
	firstLine  = `{"id":"a","type":"t","body":{"id":"a","type":"t","data":{"name":"Müller 😀"}}}`
	secondLine = `{"id":"b","type":"t","body":{"id":"b","type":"t","data":[1,2]}}`
)

func readBodies(r io.Reader) (bodies []string, err error) {
	in := newInput("f", r)
	for {
		c, err := in.next()
		if errors.Is(err, io.EOF) {
			return bodies, nil
		}
		if err != nil {
			return bodies, err
		}
		bodies = append(bodies, string(c.body))
	}
}

// Events are saved as a JSON array, pretty-printed, in UTF-16 or with Mac
// line ends. They give the same callbacks as JSON Lines.
func TestInput_SavedForms(t *testing.T) {
	t.Parallel()

	want := []string{`{"id":"a","type":"t","data":{"name":"Müller 😀"}}`, `{"id":"b","type":"t","data":[1,2]}`}
	lines, array := firstLine+"\n"+secondLine+"\n", "["+firstLine+","+secondLine+"]"
	pretty := strings.NewReplacer("{", "{\r\n  ", ",", ",\r\n  ", "[", "[\r\n", "}", "\r\n}").Replace
	utf16 := func(order unicode.Endianness, text string) string {
		encoded, err := unicode.UTF16(order, unicode.UseBOM).NewEncoder().String(text)
		require.NoError(t, err)
		return encoded
	}
	for name, file := range map[string]string{
		"MacLineEnds":  strings.ReplaceAll(lines, "\n", "\r"),
		"JoinedFiles":  "\ufeff" + firstLine + "\r\n\r\n\ufeff" + secondLine + "\r\n\x1a",
		"Array":        array,
		"Arrays":       "[]\n[" + firstLine + "]\n[" + secondLine + "]\n",
		"PrettyArray":  "\ufeff\n" + pretty(array),
		"Pretty":       pretty(lines),
		"Wrapped":      strings.ReplaceAll(lines, ",", ",\n"),
		"UTF16":        utf16(unicode.LittleEndian, lines),
		"UTF16BEArray": utf16(unicode.BigEndian, pretty(array)),
		"BareEvents":   strings.Join(want, "\n"),
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()

			for _, r := range []io.Reader{strings.NewReader(file), iotest.OneByteReader(strings.NewReader(file))} {
				got, err := readBodies(r)
				require.NoError(t, err)
				require.Equal(t, want, got)
			}
		})
	}
}

func TestInput_NamesTheCause(t *testing.T) {
	t.Parallel()

	for file, want := range map[string]string{
		"{\x00}\x00":                    "UTF-16 without a byte order mark",
		"\xff\xfe\x00\x00{\x00\x00\x00": "UTF-32",
		"\x1f\x8b\x08\x00":              "compressed",
		"[" + firstLine:                 "read event 2 of f: unexpected",
		"[" + firstLine + ",":           "read event 2 of f: unexpected",
		"[" + firstLine + ",]":          "read event 2 of f: invalid character",
	} {
		_, err := readBodies(strings.NewReader(file))
		require.ErrorContains(t, err, want, "%q", file)
	}
}
