// Package providers tests the webhook presets together with an inbox on PostgreSQL.
// It contains only tests.
package providers
