package main

// replicaArgument selects the child process that runs one part of a service.
const replicaArgument = "replica"

// part is a kind of work that a replica takes over from a dead one.
type part string

const (
	storedMessages  part = "stored"
	dueTimers       part = "timers"
	outboundCalls   part = "calls"
	pollingRelay    part = "polling"
	logRelay        part = "log"
	kafkaPartitions part = "kafka"
)

func (p part) isRelay() bool { return p == pollingRelay || p == logRelay }

// isDivided reports whether the replicas divide the work in advance. Otherwise they lease each message.
func (p part) isDivided() bool { return p.isRelay() || p == kafkaPartitions }
