// Package relayhint lets Semel's publishers tell a relay more than handler.Publisher does:
// their destination, the symptom of a failure, and confirmations that arrive late.
package relayhint
