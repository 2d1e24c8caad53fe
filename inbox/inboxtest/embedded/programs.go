package embedded

import (
	"context"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
)

// oldestMajor is the oldest PostgreSQL that Semel supports.
const oldestMajor = 14

// programs is a folder with initdb and postgres.
type programs struct {
	folder  string
	version string
	major   int
}

// choosePrograms follows SEMEL_PG_BIN, or else SEMEL_PG_VERSION. If neither is set, it takes the first
// usable one of the installed folders, or else the pinned build, which fetch downloads.
func choosePrograms(ctx context.Context, installed []string, progress io.Writer) (programs, error) {
	if folder := os.Getenv("SEMEL_PG_BIN"); folder != "" {
		return inspect(ctx, folder)
	}
	version := os.Getenv("SEMEL_PG_VERSION")
	if version == "" {
		for _, folder := range installed {
			if p, err := inspect(ctx, folder); err == nil && p.major >= oldestMajor {
				return p, nil
			}
		}
		version = defaultVersion
	}
	folder, err := fetch(ctx, version, progress)
	if err != nil {
		return programs{}, err
	}
	return inspect(ctx, folder)
}

// installedFolders lists the folders that may hold PostgreSQL: that of PATH, and then
// those of package managers, with the newest version first.
func installedFolders() []string {
	var folders []string
	if initdb, err := exec.LookPath("initdb"); err == nil {
		folders = append(folders, filepath.Dir(initdb))
	}
	for _, pattern := range []string{
		"/usr/lib/postgresql/*/bin", "/usr/pgsql-*/bin", "/opt/homebrew/opt/postgresql@*/bin", "/usr/local/opt/postgresql@*/bin",
	} {
		found, _ := filepath.Glob(pattern) // the pattern is valid
		slices.Reverse(found)
		folders = append(folders, found...)
	}
	return folders
}

// inspect reads the version of the programs in folder. It runs postgres as the server's
// user, so it fails for a client-only package and for a folder that this user cannot reach.
func inspect(ctx context.Context, folder string) (programs, error) {
	initdb, err := filepath.Abs(filepath.Join(folder, "initdb"))
	if err == nil {
		initdb, err = filepath.EvalSymlinks(initdb) // the other programs are beside the link's target
	}
	if err != nil {
		return programs{}, err
	}
	p := programs{folder: filepath.Dir(initdb)}
	cmd := exec.CommandContext(ctx, filepath.Join(p.folder, "postgres"), "--version")
	asServerUser(cmd)
	out, err := cmd.CombinedOutput()
	if err != nil {
		return programs{}, fmt.Errorf("run %s: %w\n%s", cmd.Path, err, out)
	}
	_, _ = fmt.Sscanf(string(out), "postgres (PostgreSQL) %s", &p.version) // other output fails below
	if _, err := fmt.Sscanf(p.version, "%d", &p.major); err != nil {
		return programs{}, fmt.Errorf("read the version of %s from %q", cmd.Path, out)
	}
	return p, nil
}
