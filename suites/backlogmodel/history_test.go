package backlogmodel_test

import "net/http"

// history describes a consumer, its traffic, and one episode of trouble at its provider.
// The messages take the keys in turn.
type history struct {
	// Each of the first Partitions replicas receives one partition. The others are spare: they
	// only take stored messages, and start in the middle of the episode.
	Replicas, Partitions int

	// These are the settings of each replica. Window is its MaxInFlight.
	Workers, MaxBatch, Window int

	// Prepared makes the requests in a handler.Prepared, and not in the transaction.
	Prepared bool

	// Ledger makes the request to the provider through the ledger of calls. It needs Prepared.
	Ledger bool

	// SendsMail makes a request to a healthy host before the request to the provider.
	SendsMail bool
	Client    client

	// Each key belongs to one account, and each account has a breaker in each replica.
	Keys, Accounts int

	// During the episode, the first Troubled accounts get Status, which may be silence.
	Troubled, Status int

	// Backlog messages arrive at once when the episode begins, and LateBacklog after the recovery.
	// They stand for one long backlog. The split keeps the machine's speed from deciding how much
	// of it is left at the recovery.
	Backlog, LateBacklog int

	// PerRound further messages arrive in each round, during the episode and after it.
	PerRound, EpisodeRounds, LaterRounds int

	// MayDrainSlowly means that a backlog may outlast drainWait. A random history can fill all processors.
	MayDrainSlowly bool
}

// silence is the status of a provider that does not answer.
const silence = 0

// client says how the provider's client library treats errors.
type client string

const (
	wraps    client = "wraps"    // formats them with %w
	flattens client = "flattens" // formats them with %v
	repeats  client = "repeats"  // repeats a 429 itself, and formats the others with %v
)

func (h history) account(key int) int { return key % h.Accounts }

// partition spreads the keys of each account over the partitions.
func (h history) partition(key int) int { return key / h.Accounts % h.Partitions }

func (h history) isTroubled(key int) bool { return h.account(key) < h.Troubled }

func (h history) troubledKeys() (n int) {
	for key := range h.Keys {
		if h.isTroubled(key) {
			n++
		}
	}
	return n
}

func (h history) isRateLimit() bool { return h.Status == http.StatusTooManyRequests }

// hidesCause reports whether the client turns the provider's answers into ordinary errors. Only a permanent
// error is not restored. Its message uses attempts and is overtaken, wherever held messages wait.
func (h history) hidesCause() bool { return h.Client != wraps && h.Status == http.StatusUnauthorized }

// suspectsStoredReply reports whether a repeat's failure cannot open a breaker, because the provider
// may have stored that reply. The first messages can then use attempts, also in memory.
func (h history) suspectsStoredReply() bool {
	return h.Ledger && h.Status == http.StatusInternalServerError
}

// inheritsStoredReply reports whether a replica that starts during the episode can take a held message's 500
// for a stored reply. It does so if no other message of that backlog can run, and the message then uses attempts.
// That is likely only if each account has one key. See "A backlog on several replicas" in package httpbreaker.
func (h history) inheritsStoredReply() bool {
	return h.suspectsStoredReply() && h.Replicas > h.Partitions && h.Keys == h.Accounts
}

func (h history) requestsPerMessage() int {
	if h.SendsMail {
		return 2
	}
	return 1
}

// waitsInWorkers reports whether troubled messages may occupy all workers. The guide to
// accounts states that limit for each request but the first of an attempt.
func (h history) waitsInWorkers() bool {
	return h.isRateLimit() && (h.SendsMail || h.Client == repeats)
}
