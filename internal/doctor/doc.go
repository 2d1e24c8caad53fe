// Package doctor checks a database and its brokers for settings that could lose
// or duplicate messages. Examples are a topic that outlasts the retention, a
// queue that drops messages, and asynchronous commits. It changes nothing.
//
// Each check has its own file, reads through a small interface and returns
// [Finding] values. A check that cannot run returns a finding too.
package doctor
