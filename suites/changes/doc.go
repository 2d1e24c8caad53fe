// Package changes takes a service with two replicas through docs/operating/changing.md, and kills
// the replicas of a schedule. The command semel judges the result, as it would for an operator.
package changes
