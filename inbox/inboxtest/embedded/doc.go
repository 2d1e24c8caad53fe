// Package embedded starts a PostgreSQL server for tests, on a machine that has only Go installed.
// It is a separate module, so that Semel itself does not depend on it.
//
//	db := inboxtest.DatabaseOn(t, embedded.URL(t), tables)
//
// Use [URL] in a single test, and [Start] in a TestMain or in a program. In both cases, the server
// listens on a free port of 127.0.0.1, has a random password, and allows logical replication. Its
// data is temporary, so fsync is turned off.
//
// The package uses a fixed version of Zonky's build of PostgreSQL 17. On first use, it downloads
// that build from Maven Central, verifies the checksum, and caches it. There are builds for Linux
// with glibc and for macOS, on amd64 and arm64, but only linux/amd64 is tested. On Windows, run
// your own server, and set DATABASE_URL.
//
// # Environment
//
//   - DATABASE_URL is the address of a running server. If it is set, [URL] does not start a server.
//   - SEMEL_PG_BIN is a folder that contains the programs initdb and postgres. If it is set,
//     nothing is downloaded.
//   - SEMEL_PG_VERSION is 17 or 18. It selects the downloaded build of that version, even if
//     PostgreSQL is installed on the machine.
//   - SEMEL_PG_MIRROR is the URL of a Maven repository to use instead of Maven Central.
//   - SEMEL_PG_CACHE is the folder for the download. It defaults to semel-inboxtest in the user's
//     cache folder, or in /var/cache for root. If that folder cannot be created, the download goes
//     to the temporary folder.
//
// PostgreSQL refuses to run as root. If your tests run as root, the server runs as user 65534, and
// that user must be able to read the folders above.
package embedded
