package archive

import (
	"bufio"
	"bytes"
	"compress/gzip"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/jackc/pgx/v5/pgtype"
)

// Line is one event of an object, which is a file of the archive. Its checksum was verified.
type Line struct {
	Row *Row

	// hash is the hash of the line's text.
	hash [sha256.Size]byte
}

// Read reads and verifies an object and its manifest. If any byte has
// changed, it returns an [Error].
func Read(ctx context.Context, store Store, object string) (*Manifest, []Line, error) {
	data, err := store.Read(ctx, object)
	if err != nil {
		return nil, nil, err
	}
	manifest, err := store.Read(ctx, ManifestName(object))
	if err != nil {
		return nil, nil, fmt.Errorf("read the manifest of object %q: %w", object, err)
	}
	m, err := readManifest(ManifestName(object), manifest)
	if err != nil {
		return nil, nil, err
	}
	lines, sum, err := readLines(object, data)
	if err != nil {
		return nil, nil, err
	}
	if err := m.check(object, data, lines, sum); err != nil {
		return nil, nil, err
	}
	return m, lines, nil
}

// readLines decodes and hashes all lines of an object. An empty object is an
// error.
func readLines(object string, data []byte) (lines []Line, sum [sha256.Size]byte, err error) {
	defer func() {
		if err != nil {
			err = &Error{Object: object, Line: len(lines) + 1, Err: err}
		}
	}()
	unzip, err := gzip.NewReader(bytes.NewReader(data))
	if err != nil {
		return nil, sum, err
	}
	hash := sha256.New()
	text := bufio.NewReaderSize(io.TeeReader(unzip, hash), 1<<16)
	for {
		line, err := text.ReadBytes('\n')
		switch {
		case errors.Is(err, io.EOF) && len(line) == 0 && len(lines) > 0:
			return lines, [sha256.Size]byte(hash.Sum(nil)), nil
		case errors.Is(err, io.EOF):
			return lines, sum, errors.New("data is truncated")
		}

		// If the gzip stream is damaged, line may be incomplete too. The result then has both errors.
		row, lineErr := readLine(bytes.TrimSuffix(line, []byte("\n")))
		if err := errors.Join(lineErr, err); err != nil {
			return lines, sum, err
		}
		lines = append(lines, Line{Row: row, hash: sha256.Sum256(line)})
	}
}

// Finite returns the time in UTC, or zero if it is NULL or infinite.
func Finite(s stamp) time.Time {
	if !s.Valid || s.InfinityModifier != pgtype.Finite {
		return time.Time{}
	}
	return s.Time.UTC()
}
