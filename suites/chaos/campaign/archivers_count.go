package campaign

import (
	"bytes"
	"context"
	"crypto/md5"
	"errors"
	"fmt"
	"io/fs"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strconv"
	"strings"

	"github.com/google/uuid"
	"github.com/jackc/pgx/v5"

	"github.com/semel-go/semel/internal/operator/outboxstore"
	"github.com/semel-go/semel/internal/tables/archive"
	"github.com/semel-go/semel/outbox"
	"github.com/semel-go/semel/schema"
)

// archiveAudit locates each event by reading the table and, through the public
// API, the archive.
type archiveAudit struct {
	store store
	dir   string

	// read holds the names of the objects that the audit has read.
	read map[string]bool

	// at lists, for each event id, the objects that contain the event.
	at map[string][]string

	// lost holds the events that were missing at some time, or were altered.
	lost map[int]bool

	bad Tally
}

func (b *archiveAudit) open() error {
	b.read, b.at, b.lost = map[string]bool{}, map[string][]string{}, map[int]bool{}
	if err := os.Mkdir(b.dir, 0o700); err != nil {
		return fmt.Errorf("make the archive: %w", err)
	}
	return nil
}

// eventID returns the id of the n-th event. It and staysInTable must agree with
// queries/archive_wave.sql.
func eventID(n int) string {
	return uuid.UUID(md5.Sum(fmt.Appendf(nil, "event %d", n))).String()
}

func staysInTable(n int) bool { return n%10 == 0 || n%10 == 5 }

// hasOriginalPayload reports whether an event has the payload that it was
// written with.
func hasOriginalPayload(n int, payload []byte) bool {
	for i := 1; len(payload) > 0; i++ {
		hash := md5.Sum([]byte(strconv.Itoa(n) + "." + strconv.Itoa(i)))
		if !bytes.HasPrefix(payload, hash[:]) {
			return false
		}
		payload = payload[len(hash):]
	}
	return true
}

// checkNoneMissing records missing events while archivers run. It reads the
// table first, because an event is archived before it is deleted.
func (b *archiveAudit) checkNoneMissing(ctx context.Context, sent int) error {
	inTable, err := b.table(ctx)
	if err != nil {
		return err
	}
	if err := b.readBack(sent); err != nil {
		return err
	}
	for n := 1; n <= sent; n++ {
		if id := eventID(n); !inTable[id] && len(b.at[id]) == 0 {
			b.lose(n, "it was neither in the table nor in the archive after a kill")
		}
	}
	return nil
}

// count checks that each finished event is unchanged in exactly one object, and
// that all others are in the table.
func (b *archiveAudit) count(ctx context.Context, sent int) (Tally, error) {
	inTable, err := b.table(ctx)
	if err == nil {
		err = b.readBack(sent)
	}
	if err != nil {
		return b.bad, err
	}
	t := &b.bad
	for n := 1; n <= sent; n++ {
		id := eventID(n)
		objects, stays := b.at[id], staysInTable(n)
		switch {
		case stays && !inTable[id], !stays && len(objects) == 0:
			b.lose(n, fmt.Sprintf("in the table: %t, in objects %q", inTable[id], objects))
		case stays && len(objects) > 0, len(objects) > 1, !stays && inTable[id]:
			t.Doubled++
			t.note("doubled: event %d; in the table: %t, in objects %q", n, inTable[id], objects)
		}
	}
	t.Lost = len(b.lost)
	return *t, nil
}

func (b *archiveAudit) lose(n int, why string) {
	if !b.lost[n] {
		b.lost[n] = true
		b.bad.note("lost: event %d: %s", n, why)
	}
}

// table returns the ids of all events that are in the table.
func (b *archiveAudit) table(ctx context.Context) (map[string]bool, error) {
	rows, err := b.store.pool.Query(ctx, schema.Qualify(`SELECT o.id::text FROM semel.outbox AS o`, b.store.name))
	ids, id := map[string]bool{}, ""
	if err == nil {
		_, err = pgx.ForEachRow(rows, []any{&id}, func() error {
			ids[id] = true
			return nil
		})
	}
	if err != nil {
		return nil, fmt.Errorf("read the outbox of schema %q: %w", b.store.name, err)
	}
	return ids, nil
}

// readBack reads new objects. An object without a manifest is unfinished.
func (b *archiveAudit) readBack(sent int) error {
	numbers := map[string]int{}
	for n := 1; n <= sent; n++ {
		numbers[eventID(n)] = n
	}
	return b.each(".gz", func(name string) error {
		if b.read[name] {
			return nil
		}
		a, err := outboxstore.ReadArchived(context.Background(), outbox.DirectoryArchive(b.dir), name)
		if errors.Is(err, outbox.ErrNotArchived) {
			return nil
		}
		if err != nil {
			return err
		}
		b.read[name] = true
		last := int64(0)
		for _, r := range a.Records() {
			b.at[r.ID] = append(b.at[r.ID], name)
			if n := numbers[r.ID]; !hasOriginalPayload(n, r.Payload) || len(r.Payload) == 0 {
				b.lose(n, fmt.Sprintf("its payload differs in object %s", name))
			}
			if r.Seq <= last {
				b.bad.Reordered++
				b.bad.note("reordered: seq %d follows %d in object %s", r.Seq, last, name)
			}
			last = r.Seq
		}
		return nil
	})
}

// corrupt flips one bit in each of several objects, and checks that reading
// them fails.
func (b *archiveAudit) corrupt(objects int) error {
	corrupted := 0
	err := b.each(".gz", func(name string) error {
		corrupted++
		if corrupted > objects {
			return nil
		}
		path := filepath.Join(b.dir, name)
		data, err := os.ReadFile(path)
		if err != nil {
			return err
		}
		data[rand.IntN(len(data))] ^= 1 << rand.IntN(8)
		if err := errors.Join(os.Remove(path), os.WriteFile(path, data, 0o600)); err != nil {
			return err
		}
		var damage *archive.Error
		if _, err := outboxstore.ReadArchived(context.Background(), outbox.DirectoryArchive(b.dir), name); !errors.As(err, &damage) || damage.Line == 0 {
			return fmt.Errorf("read corrupted object %s: want an ArchiveError with a line, got: %w", name, err)
		}
		return nil
	})
	if err == nil && corrupted == 0 {
		err = errors.New("no object to corrupt")
	}
	return err
}

// each calls do for every archive file with the suffix.
func (b *archiveAudit) each(suffix string, do func(name string) error) error {
	return filepath.WalkDir(b.dir, func(path string, d fs.DirEntry, err error) error {
		if err != nil || d.IsDir() || !strings.HasSuffix(path, suffix) {
			if errors.Is(err, fs.ErrNotExist) { // removed during the walk
				return nil
			}
			return err
		}
		name, err := filepath.Rel(b.dir, path)
		if err != nil {
			return err
		}
		return do(filepath.ToSlash(name))
	})
}
