package main

// childArgument makes the program the consumer instead of the parent.
const childArgument = "consume"

// The parent and the child exchange one JSON value per line. The child reads
// orders from standard input, and answers each with a report on standard
// output. When the input ends, the child drains and exits.

// setup is the first thing that a child reads.
type setup struct {
	Streams []target

	// Application is the suffix of the sessions' application_name.
	Application string

	Mutant string
}

// target identifies a stream's broker and schema.
type target struct {
	Broker string

	// Name is that of the topic and its group, or of the queue. It also names the consumer and its schema.
	Name string
}

// The brokers.
const (
	onKafka    = "kafka"
	onRabbitMQ = "rabbitmq"
)

// order is a command to a child, which reports after executing it.
type order string

const (
	measure order = "look"    // only report
	cut     order = "cut"     // break all connections to the brokers
	restart order = "restart" // drain and restart all consumers
)

// report holds a child's statistics.
type report struct {
	// Heap is the number of bytes in use after a garbage collection.
	Heap uint64

	Goroutines int

	// PoolTotal and PoolInUse count the connections of all pools.
	PoolTotal int
	PoolInUse int

	// Pending counts the messages that the consumers have taken and not settled.
	Pending int

	// Settled counts the settled messages of each broker since the child's start, with any outcome.
	Settled map[string]int64

	// Duplicates counts the duplicates among the settled messages.
	Duplicates map[string]int64

	// Log counts how often each log message occurred. Only the last report has it.
	Log map[string]int
}

// work is the payload of a message, which controls its handler.
type work struct {
	N      int
	Sleep  int  `json:",omitempty"` // milliseconds in the database
	Trip   bool `json:",omitempty"` // fail once
	Poison bool `json:",omitempty"` // fail permanently
	Filler string
}
