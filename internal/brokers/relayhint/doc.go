// Package relayhint lets Semel's publishers tell a relay more than handler.Publisher does:
// their destination, the symptom of a failure, and confirmations that arrive late.
// In return, the relay tells them the timeout of its attempts.
package relayhint
