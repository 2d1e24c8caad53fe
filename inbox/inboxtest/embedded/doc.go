// Package embedded starts PostgreSQL for tests, on a machine that has only Go.
// It is a separate module, so that Semel does not depend on it.
//
//	db := inboxtest.DatabaseOn(t, embedded.URL(t), tables)
//
// [URL] serves one test. [Start] serves a TestMain or a program. Either server
// listens on a free port of 127.0.0.1, and has a random password. Its data is
// temporary, so fsync is off. It allows logical replication.
//
// The pinned build is Zonky's PostgreSQL 17. Its first use downloads it from Maven
// Central, verifies its checksum and caches it. Builds exist for Linux with glibc
// and for macOS, on amd64 and arm64. Only linux/amd64 is tested. On Windows,
// set DATABASE_URL.
//
// # Environment
//
//   - DATABASE_URL names a running server. [URL] starts no server then.
//   - SEMEL_PG_BIN names a folder with initdb and postgres. Nothing is downloaded then.
//   - SEMEL_PG_VERSION is 17 or 18. It selects that pinned build, also if PostgreSQL is installed.
//   - SEMEL_PG_MIRROR is the URL of a Maven repository that replaces Maven Central.
//   - SEMEL_PG_CACHE is the folder for the download. It defaults to semel-inboxtest
//     in the user's cache folder, or in /var/cache for root. If that folder cannot
//     be created, the download goes to the temporary folder.
//
// PostgreSQL refuses to run as root. For root, the server runs as user 65534,
// which must be able to read these folders.
package embedded
