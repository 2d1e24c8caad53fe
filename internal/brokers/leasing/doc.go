// Package leasing holds the messages of a broker that redelivers a message unless its lease is renewed.
// A source receives messages, and gives them to a [Holder]. The holder delivers them to the sink, and renews
// their leases until the sink has answered. It then acknowledges or releases them.
//
// The modules for SQS and JetStream import this package, and their tests cover it.
package leasing
