// Package relayhint lets Semel's publishers tell a relay more than handler.Publisher does:
// their destination, the cause of a failure, and confirmations that arrive late.
package relayhint
