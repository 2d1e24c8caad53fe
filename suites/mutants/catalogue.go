package main

// mutant names a known bug of package overlay. All its proofs must catch it.
// For each change, CI runs only the first, which should be the quickest.
type mutant struct {
	name   string
	proofs []proof
}

func catalogue() []mutant {
	return []mutant{
		{"no-claim", []proof{ // every copy wins the claim
			unit("./inbox", "TestConcurrency_FiftyCopiesInTwoProcesses"),
			unit("./suites/inboxmodel", "TestCut/Handled"),
			unit("./suites/systemtest", "TestCut_RabbitMQ"),
			chaos("memory", "after-commit", 2, "doubled"),
		}},
		{"ack-before-commit", []proof{
			unit("./suites/inboxmodel", "TestCut_Run"),
			chaos("memory", "before-commit", 6, "lost"), // the kill must fall between acknowledgement and commit
			chaos("rabbitmq", "after-handler", 2, "lost"),
		}},
		{"record-before-work", []proof{
			unit("./inbox", "TestProcess_FailedThenRedelivered"),
			unit("./suites/inboxmodel", "TestCut_Run"),
			chaos("memory", "after-handler", 2, "lost"),
		}},
		{"outage-spends-attempts", []proof{ // an open breaker counts as a failed attempt
			unit("./inbox", "TestDependency_QuickAttemptsGivenBack"),
			unit("./inbox", "TestGate"),
		}},
		{"assume-committed", []proof{ // a COMMIT without an answer counts as done
			unit("./inbox/internal/policy", "TestDecide"),
			unit("./inbox", "TestFault_CommitAnswerLost"),
			unit("./suites/inboxmodel", "TestCut/Handled"),
		}},
		{"ack-unreplicated-record", []proof{ // a duplicate does not wait for the standby
			unit("./suites/systemtest", "TestFailover_ResentWebhook"),
			unit("./inbox", "TestStandby/Duplicate/InBatch"),
		}},
		{"ack-cancelled-commit", []proof{ // the warning of a cancelled wait for the standby is ignored
			unit("./inbox", "TestFailover_CancelledCommit"),
		}},
		{"shortcut-ignores-content", []proof{ // a shared read takes a mismatch for a duplicate
			unit("./inbox", "TestShortcut_SameResults/Mismatch"),
			unit("./suites/inboxmodel", "TestMixed_Shortcut"),
		}},
		{"no-lanes", []proof{ // messages of a key run concurrently
			unit("./inbox", "TestRun_OrderPerKey"),
			chaos("memory", "after-claim", 10, "reordered"),
		}},
		{"settle-unhandled", []proof{ // messages returned by a drain are acknowledged
			unit("./inbox", "TestRun_DrainLetsRunningFinish"),
			unit("./suites/inboxmodel", "TestCut_Run"),
			chaos("memory", "mid-drain", 2, "lost"),
		}},
		{"ack-high-water", []proof{ // commits past a record in flight
			unit("./transports/kafka", "TestSource_CommitsTheLowestInFlight"),
			chaos("kafka", "after-claim", 16, "lost"), // needs an offset commit between a later record and the kill
		}},
		{"multiple-ack", []proof{ // acknowledges earlier deliveries too
			unit("./transports/rabbitmq", "TestSource_LaterSettledKeepsEarlier"),
			chaos("rabbitmq", "after-claim", 2, "lost"),
		}},
		{"requeue-on-pause", []proof{ // every pause counts against the broker's delivery limit
			unit("./transports/rabbitmq", "TestSource_ShortPausesHold"),
		}},
		{"joined-write-unchecked", []proof{ // after a failed write, later confirms count for the missing messages
			unit("./transports/rabbitmq", "TestJoiner_FailedWrite"),
			{pkg: "./suites/relaymodel", test: "TestRandom/Seed5", shows: "PROMISE BROKEN: lost"},
		}},
		{"not-lowest-seq", []proof{ // a worker takes a message that has a predecessor
			unit("./inbox", "TestStrict_PoisonAtTheHead"),
			unit("./inbox", "TestStrict_ManyBehind"),
		}},
		{"overtake-inbox", []proof{ // a delivered message ignores stored predecessors
			unit("./inbox", "TestStrict_PoisonAtTheHead"),
			{pkg: "./suites/inboxmodel", test: "TestMixed_Order", shows: "reordered"},
			chaos("memory", "stored", 2, "reordered"),
		}},
		{"default-overtakes", []proof{ // a service on Kafka lets later records pass a retry
			unit(".", "TestOrdering_RetryOnKafka"),
		}},
		{"overtake-backlog", []proof{ // a message ignores its predecessor that waits for a rate limit
			unit("./suites/inboxmodel", "TestMixed_Backlogs"),
			chaos("memory", "in-line", 2, "reordered"),
		}},
		{"shared-handler-lock", []proof{ // two processes run handlers of one key at once
			unit("./inbox", "TestHandlerLock_NoLostUpdate"),
			{pkg: "./suites/inboxmodel", test: "TestMixed_Exclusion", shows: "ran at once"},
		}},
		{"hot-key-fills-poller", []proof{ // a poll takes the oldest rows, even if they all have one key
			progress("Bystanders", "a healthy key waits"),
		}},
		{"caller-holds-key-lock", []proof{ // StoreTx takes the lock that a handler needs after its row locks
			progress("Transactions", "a transaction has failed by a lock"),
		}},
		{"web-process-refused", []proof{ // a process without a source cannot start after one with a source
			progress("Restarts", "a process cannot start"),
		}},
		{"only-quick-attempts", []proof{ // by default, a message is dead after its attempts in memory
			progress("NoOperator", "a passing fault has left a dead letter"),
		}},
		{"turn-awaited-in-worker", []proof{ // under MaxRate, a request sleeps in its worker and joins no backlog
			progress("Limit", "a healthy key waits"),
		}},
		{"failed-login-is-sent", []proof{ // a request whose login has failed counts as sent
			progress("Login", "a passing fault has left a dead letter"),
		}},
		{"replay-without-claim", []proof{ // concurrent replays all run the handler
			unit("./inbox", "TestReplay_Twice"),
		}},
		{"batch-runs-duplicate", []proof{
			unit("./inbox", "TestBatch_DuplicatesAreFinal"),
		}},
		{"batch-acks-undone", []proof{ // the messages of a rolled-back batch are acknowledged
			unit("./inbox", "TestBatch_FailureAndRestart"),
			unit("./suites/inboxmodel", "TestCut_Batch/per_key"),
		}},
		{"batch-without-guard", []proof{ // a handler can commit the claims of its neighbours
			unit("./inbox", "TestBatch_SameResultsAsSingleRuns/Commits"),
		}},
		{"batch-func-not-run", []proof{ // a batch commits without the postponed function
			unit("./inbox", "TestBatchFunc/OneCall"),
		}},
		{"guard-lets-older-run", []proof{ // an older state is written over a newer one
			unit("./dedup", "TestVersionGuard_ManyAtOnce"),
			unit("./inbox", "TestVersionGuard_DeletedBeforeUpdated"),
			unit("./inbox", "TestVersionGuard_TwoProcesses"),
		}},
		{"call-for-invalid", []proof{ // a Prepared handler makes its call without validating
			unit("./inbox", "TestPrepared_OnlyHandledMessagesMakeRequests"),
		}},
		{"call-without-preview", []proof{ // a Prepared handler calls for an outdated row, or after the call of an alias
			unit("./inbox", "TestPrepared_CallOfAnAliasIsNotRepeated"),
			unit("./inbox", "TestReplay_OutlivedByItsWorker/WithPrepared"),
		}},
		{"mark-before-confirm", []proof{
			unit("./outbox", "TestRelay_MarksAfterTheConfirm"),
			relays("after-send", "(lost|reordered)"),
			{pkg: "./outbox/replication", test: "TestEngine_KilledWithinATransaction", shows: "PROMISE BROKEN"},
		}},
		{"log-without-table", []proof{ // a relay follows the log without reading the table first
			{pkg: "./outbox/replication", test: "TestEngine_EventsBeforeTheSlot", shows: "PROMISE BROKEN"},
		}},
		{"log-before-visible", []proof{ // a relay forgets an event whose commit is not yet visible
			{pkg: "./outbox/replication", test: "TestEngine_InvisibleCommit", shows: "PROMISE BROKEN"},
		}},
		{"log-ignores-writers", []proof{ // a relay joins the log after a commit that is not yet visible
			{pkg: "./outbox/replication", test: "TestEngine_InvisibleCommit", shows: "PROMISE BROKEN"},
		}},
		{"read-on-new-sequence", []proof{ // a relay keeps its position after the outbox was replaced
			unit("./outbox", "TestRelay_NewSequencePassesTheReader"),
		}},
		{"publish-unreplicated", []proof{ // a relay publishes an event that the synchronous standby lacks
			{pkg: "./outbox/replication", test: "TestFailover_UnreplicatedEvent", shows: "PROMISE BROKEN"},
		}},
		{"two-owners", []proof{ // a relay takes the leases of other relays
			unit("./outbox", "TestRelay_TwoRelaysKeepOrder"),
		}},
		{"order-by-created-at", []proof{
			unit("./outbox", "TestRelay_ClockSetBack"),
		}},
		{"horizon-per-span", []proof{ // a later span carries the cursor past new events of an earlier one
			unit("./outbox/internal/relay", "TestHorizon_MovesBetweenSpans"),
			{pkg: "./suites/relaymodel", test: "TestRandom", shows: "PROMISE BROKEN: reordered"},
		}},
		{"successor-stays-queued", []proof{ // after two kinds of outage in one batch, an event overtakes a failed one
			unit("./outbox/internal/relay", "TestApplyAnswers_MixedOutagesKeepOrder"),
			{pkg: "./suites/relaymodel", test: "TestRandom", shows: "PROMISE BROKEN: reordered"},
		}},
		{"batch-with-changed-plan", []proof{ // a message that must be stored joins a batch
			{pkg: "./inbox", test: "TestNearLimit_FollowerIsNotBatched", shows: "it follows a1 into the inbox"},
		}},
		{"same-body-is-a-copy", []proof{ // messages without an id are told apart by their body alone
			unit("./inbox", "TestIDs_SameBodyWithoutID"),
		}},
		{"release-shuffles", []proof{ // a worker that stops puts its messages behind the others
			unit("./inbox", "TestBestEffort_StoredOrderSurvivesRestarts"),
		}},
		{"shadow-under-random-id", []proof{ // a message with two ids leaves no record in shadow mode
			unit("./inbox", "TestShadow_RedeliveryAfterTheMode"),
		}},
		{"purge-forgets-mismatch", []proof{ // a reused id expires before the replay of its mismatch
			unit("./inbox/internal/retention", "TestPurge_AfterADecisionOnAMismatch"),
		}},
		{"missing-pause-resumes", []proof{ // a restore to before a pause counts as a resume
			unit("./inbox/internal/pause", "TestPause_SurvivesARestore"),
			unit("./suites/inboxmodel", "TestMixed_Restore/BeforeAPause"),
		}},
		{"blind-while-paused", []proof{ // a paused consumer does not look for lost commits
			unit("./suites/inboxmodel", "TestMixed_Restore/StoredInAPause"),
		}},
		{"no-intent", []proof{ // a call is made before it is recorded
			unit("./dedup/calls", "TestDo_IntentFirst"),
			clients("after-send", 2, "doubled"),
		}},
		{"new-key-per-attempt", []proof{ // the provider treats a retry as a new call
			unit("./dedup/calls", "TestDo_AnswerLost"),
			clients("after-answer", 2, "doubled"),
		}},
		{"refusal-after-unknown", []proof{ // a refused repeat counts as proof that nothing was done
			unit("./dedup/calls", "TestAnswer_RepeatRefused"),
			clients("before-intent", 1, "doubled"),
		}},
		{"asked-while-running", []proof{ // the outcome is queried while the call is in progress
			unit("./dedup/calls", "TestUnknown_NotAskedWhileInProgress"),
			clients("after-send", 3, "doubled"),
		}},
		{"sent-call-left-out", []proof{ // StepIf leaves out a call whose response was lost
			clients("before-intent", 1, "lost"),
		}},
		{"typed-key-per-process", []proof{ // after a crash, a provider.Call is repeated under another idempotency key
			unit("./provider", "TestCall_ContinuesAStep"),
			typedClients("after-answer", 2, "doubled"),
		}},
		{"typed-result-not-loaded", []proof{ // Then gets a zero result if an earlier attempt has made the call
			unit("./provider", "TestCall_ResultIsTheSameInARetry"),
			typedClients("before-handler-tx", 2, "lost"),
		}},
		{"answer-unreplicated", []proof{ // a response does not wait for the standby
			unit("./idempotency", "TestFailover_StandbyWasAway"),
		}},
		{"response-of-another", []proof{ // a repeat reads the key of any account
			unit("./idempotency", "TestHandler_AccountsAreApart"),
		}},
		{"delete-before-verify", []proof{ // events are deleted before they are archived
			unit("./outbox", "TestPurge_ArchiveFails"),
			archives("object-written"),
		}},
		{"no-lock", []proof{ // writers insert without locking the aggregate
			{pkg: "./suites/chaos", test: "TestChaos_Relays", flags: []string{"-point=after-read"}, shows: `(?m)CHAOS broker=.* reordered=[1-9]`},
		}},
	}
}
