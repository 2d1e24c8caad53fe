package main

import (
	"context"
	"fmt"
	"io"
	"path/filepath"

	"github.com/jackc/pgx/v5"

	"github.com/semel-go/semel/cmd/semel/internal/output"
	"github.com/semel-go/semel/internal/display"
	"github.com/semel-go/semel/internal/operator/actions"
	"github.com/semel-go/semel/internal/operator/outboxstore"
	"github.com/semel-go/semel/outbox"
)

const aboutRestore = `Each FILE is an archive file (.jsonl.gz), and its manifest must be in the same folder. The command
first verifies all files against their manifests. If any file fails verification, nothing is
restored.

Restored events keep their published or discarded state, so relays do not publish them again. The
next purge deletes them, and archives them again if archiving is enabled. To view events without
restoring them, use -list.

The database role must have the application and relay privileges. See "semel migrate grants".`

func outboxRestore(c *invocation) runFunc {
	c.needsDatabase()
	c.takesArguments()
	list := c.flags.Bool("list", false, "list the events without restoring them; with -json, include their payloads; does not require a database connection")
	asJSON := c.flags.Bool("json", false, "print JSON, with binary data encoded as base64")
	return func(ctx context.Context) error {
		names := c.args
		if len(names) == 0 {
			return c.usage("name the files to restore, such as events-1-10000-....jsonl.gz")
		}
		line := c.progressBar(*asJSON)
		files, err := readArchived(ctx, names, line)
		line.Clear()
		if err != nil {
			return err
		}
		if *list {
			return listArchived(c.stdout, files, *asJSON)
		}

		// The command changes rows without -yes, and must still wait for a synchronous standby.
		c.needsNoYes = true
		return c.withSchema(ctx, func(conn *pgx.Conn) error {
			progress := func(done int) { showFiles(line, done, len(files), "restored") }
			progress(0)
			err := actions.NewStore(c.schema).RestoreEvents(ctx, conn, files, progress)
			line.Clear()
			if err != nil {
				return err
			}
			return printRestored(c.stdout, files, *asJSON)
		})
	}
}

func showFiles(line *output.Progress, done, total int, verb string) {
	line.Advance(float64(done)/float64(total), fmt.Sprintf("%d of %s %s", done, display.Count(total, "file"), verb))
}

// readArchived reads and verifies all files, so that a damaged file prevents
// any change.
func readArchived(ctx context.Context, names []string, line *output.Progress) ([]actions.ArchiveFile, error) {
	showFiles(line, 0, len(names), "verified")
	files := make([]actions.ArchiveFile, len(names))
	for i, name := range names {
		real, err := filepath.EvalSymlinks(name) // the manifest is read from the folder of the link's target
		if err != nil {
			return nil, fmt.Errorf("read an archive: %w", err)
		}
		archived, err := outboxstore.ReadArchived(ctx, outbox.DirectoryArchive(filepath.Dir(real)), filepath.Base(real))
		if err != nil {
			return nil, fmt.Errorf("read %s: %w", name, err)
		}
		files[i] = actions.ArchiveFile{Name: name, Archived: archived}
		showFiles(line, i+1, len(names), "verified")
	}
	return files, nil
}

func listArchived(w io.Writer, files []actions.ArchiveFile, asJSON bool) error {
	var records []outboxstore.Record
	for _, f := range files {
		records = append(records, f.Archived.Records()...)
	}
	if !asJSON {
		return printEvents(w, records)
	}
	objects := make([]output.Object, len(records))
	for i := range records {
		objects[i] = wholeEvent(&records[i])
	}
	return output.JSON(w, objects)
}

func printRestored(w io.Writer, files []actions.ArchiveFile, asJSON bool) error {
	objects := make([]output.Object, len(files))
	for i, f := range files {
		m := f.Archived.Manifest
		objects[i] = output.Object{
			"file": f.Name, "object": m.Object, "events": m.Events, "restored": f.Restored, "skipped": f.Skipped,
			"first_seq": m.FirstSeq, "last_seq": m.LastSeq, "sha256": m.SHA256,
		}
		objects[i].PutTime("archived_at", m.ArchivedAt)
		objects[i].PutTime("retain_until", m.RetainUntil)
		if !asJSON {
			fmt.Fprintf(w, "%s: %s, %d restored, %d already present\n", display.Escape(f.Name), display.Count(m.Events, "event"), f.Restored, f.Skipped)
		}
	}
	if asJSON {
		return output.JSON(w, objects)
	}
	return nil
}
