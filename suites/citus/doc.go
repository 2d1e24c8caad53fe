// Package citus tests Semel on a real Citus cluster. It has only tests, and CI skips them.
//
// CITUS_URL names the coordinator of a cluster with at least two workers, as a superuser.
// Each test creates two schemas there, and drops them.
//
// CITUS_CRASH is a shell command that kills the coordinator and starts it again, such as
// "docker restart -s KILL coordinator". Set it only for a cluster that serves nothing else.
package citus
