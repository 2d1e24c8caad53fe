package main_test

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/internal/testkit/services"
)

func TestCommandLine_Refused(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	const nowhere = "postgres://user:hunter2@127.0.0.1:1/db?sslmode=disable" // port 1 is closed
	tests := []struct {
		name string
		url  string
		args []string
		code int
		want string
	}{
		{name: "Nothing", code: 2, want: "semel needs a command: status, show, check, doctor, console, audit, dlq, inbox, outbox, calls, consumer, recover, erase, migrate, import, relay, passwd, completion, version\nRun \"semel -h\" for help."},
		{name: "UnknownCommand", args: []string{"migrat"}, code: 2, want: `semel has no command "migrat"; its commands are: status, show, check, doctor`},
		{name: "UnknownSubcommand", args: []string{"dlq", "lst"}, code: 2, want: "semel dlq has no command \"lst\"; its commands are: groups, list, show, assign, replay, discard, edit, jobs, stop, resume, purge\nDid you mean this?\n  semel dlq list\nRun \"semel dlq -h\" for help."},
		{name: "NoSubcommand", args: []string{"migrate"}, code: 2, want: "semel migrate needs a command: up, down, status, print, grants"},
		{name: "UnknownFlag", args: []string{"migrate", "up", "-nope"}, code: 2, want: "flag provided but not defined: -nope"},
		{name: "StrayArgument", args: []string{"migrate", "up", "now"}, code: 2, want: `semel migrate up takes no argument, but got "now"`},
		{name: "TerminalCodesInArgument", args: []string{"\x1b[2J"}, code: 2, want: `semel has no command "\x1b[2J"`},
		{name: "SchemaTooLong", args: []string{"migrate", "print", "-schema", strings.Repeat("x", 64)}, code: 2, want: "64 bytes, PostgreSQL allows 63"},
		{name: "UpTooFar", args: []string{"migrate", "up", "-to", "99"}, code: 2, want: "-to 99: must be from 1 to "},
		{name: "DownWithoutTarget", args: []string{"migrate", "down", "-yes"}, code: 2, want: "give the target version with -to"},
		{name: "PrintUnknownFormat", args: []string{"migrate", "print", "-format", "flyway"}, code: 2, want: "must be sql, goose or golang-migrate"},
		{name: "PrintGooseDown", args: []string{"migrate", "print", "-format", "goose", "-down"}, code: 2, want: "omit -down"},
		{name: "PrintWrongWay", args: []string{"migrate", "print", "-from", "1", "-to", "0"}, code: 2, want: "cannot migrate up from version 1 to 0"},
		{name: "GrantsWithoutRole", args: []string{"migrate", "grants"}, code: 2, want: "name a database role: -application, -operator, -relay or -writer"},
		{name: "GrantsToPublic", args: []string{"migrate", "grants", "-operator", "public"}, code: 2, want: `-operator: invalid role "public"`},
		{name: "ShowWithoutID", args: []string{"dlq", "show"}, code: 2, want: "needs one argument"},
		{name: "ShowBadID", args: []string{"dlq", "show", "evt_1"}, code: 2, want: `invalid dead letter id "evt_1"`},
		{name: "ListBadState", args: []string{"dlq", "list", "-state", "lost"}, code: 2, want: `-state "lost": must be one of open, replaying`},
		{name: "RemoveNothing", args: []string{"inbox", "remove", "-consumer", "shipping", "-key", "", "-yes"}, code: 2, want: "needs -consumer, and the ids of messages"},
		{name: "RemoveBoth", args: []string{"inbox", "remove", "-consumer", "shipping", "evt_1", "-all"}, code: 2, want: "not both"},
		{name: "ListBadLimit", args: []string{"dlq", "list", "-limit", "0"}, code: 2, want: "-limit must be at least 1"},
		{name: "ListTwoOwners", args: []string{"dlq", "list", "-owner", "ann", "-unowned"}, code: 2, want: "-owner and -unowned are mutually exclusive"},
		{name: "AssignNothing", args: []string{"dlq", "assign", "-to", "ann"}, code: 2, want: "semel dlq assign needs the ids of dead letters"},
		{name: "AssignWithoutOwner", args: []string{"dlq", "assign", "1", "-yes"}, code: 2, want: "name the owner with -to"},
		{name: "AssignBadID", args: []string{"dlq", "assign", "1", "evt_1", "-to", "ann"}, code: 2, want: `invalid dead letter id "evt_1"`},
		{name: "AssignBadOwner", args: []string{"dlq", "assign", "1", "-to", "ann\x1b[2J", "-yes"}, code: 2, want: "-to: invalid owner"},
		{name: "ReplayNothing", args: []string{"dlq", "replay", "-yes"}, code: 2, want: "name dead letters by their ids, or choose them with -consumer, -reason, -type or -owner"},
		{name: "ReplayBoth", args: []string{"dlq", "replay", "1", "-consumer", "shipping"}, code: 2, want: "not both"},
		{name: "ReplayBadID", args: []string{"dlq", "replay", "0"}, code: 2, want: `invalid dead letter id "0"`},
		{name: "ReplayBadRate", args: []string{"dlq", "replay", "-consumer", "shipping", "-rate", "0/s"}, code: 2, want: "must be a rate such as 50/s or 30/m"},
		{name: "ReplayBadUnit", args: []string{"dlq", "replay", "-consumer", "shipping", "-rate", "5/h"}, code: 2, want: "must be a rate such as 50/s or 30/m"},
		{name: "ReplayBadLimit", args: []string{"dlq", "replay", "-consumer", "shipping", "-limit", "-1"}, code: 2, want: "-limit must not be negative"},
		{name: "ReplayStopAfterZero", args: []string{"dlq", "replay", "-consumer", "shipping", "-stop-after", "0"}, code: 2, want: "-stop-after must be at least 1, or -1"},
		{name: "ReplayBadOperator", args: []string{"dlq", "replay", "1", "-by", "ann\x1b[2J"}, code: 2, want: `-by "ann\x1b[2J": a name must be text`},
		{name: "ReopenWithoutID", args: []string{"dlq", "replay", "-reopen", "-consumer", "shipping"}, code: 2, want: "-reopen needs the ids of dead letters"},
		{name: "DiscardLettersNothing", args: []string{"dlq", "discard", "-yes"}, code: 2, want: "name dead letters by their ids, or choose them with -consumer"},
		{name: "StoredBadState", args: []string{"inbox", "list", "-state", "lost"}, code: 2, want: `-state "lost": must be one of ready, delayed, taken, behind, parked, scheduled, all`},
		{name: "StoredBadLimit", args: []string{"inbox", "list", "-limit", "0"}, code: 2, want: "-limit must be at least 1"},
		{name: "StoredWithoutConsumer", args: []string{"inbox", "show", "evt_1"}, code: 2, want: "semel inbox show needs -consumer and one argument"},
		{name: "StoredTwice", args: []string{"inbox", "show", "evt_1", "-seq", "1"}, code: 2, want: "not both"},
		{name: "RunNowNothing", args: []string{"inbox", "run-now", "-consumer", "shipping"}, code: 2, want: "semel inbox run-now needs -consumer and the ids of messages"},
		{name: "LettersWithoutAge", args: []string{"dlq", "purge", "-yes"}, code: 2, want: "give the minimum age with -older"},
		{name: "LettersRedactedTooLate", args: []string{"dlq", "purge", "-older", "30d", "-redact-after", "30d", "-yes"}, code: 2, want: "-redact-after must be less than -older"},
		{name: "SecretAsArgument", args: []string{"relay", "amqp://user:hunter2@localhost"}, code: 2, want: `semel relay takes no argument, but got "amqp://..."`},
		{name: "SecretAsCommand", args: []string{"password=hunter2"}, code: 2, want: `semel has no command "password..."`},
		{name: "EventBadState", args: []string{"outbox", "list", "-state", "lost"}, code: 2, want: `-state "lost": must be one of pending, waiting, quarantined, published, discarded, all`},
		{name: "EventTwoStates", args: []string{"outbox", "list", "-state", "pending", "-quarantined"}, code: 2, want: "-quarantined and -state pending are mutually exclusive"},
		{name: "EventBadAge", args: []string{"outbox", "list", "-older", "yesterday"}, code: 2, want: "must be a duration such as 10m, 36h or 14d"},
		{name: "EventAgeInTheFuture", args: []string{"outbox", "list", "-older", "-1h"}, code: 2, want: "must be a duration such as 10m, 36h or 14d"},
		{name: "EventBadLimit", args: []string{"outbox", "list", "-limit", "0"}, code: 2, want: "-limit must be at least 1"},
		{name: "EventBadID", args: []string{"outbox", "show", "evt_1"}, code: 2, want: `invalid event id "evt_1": must be a UUID`},
		{name: "EventWithoutID", args: []string{"outbox", "show"}, code: 2, want: "needs one argument"},
		{name: "RetryNothing", args: []string{"outbox", "retry", "-type", "order"}, code: 2, want: "name events by their ids, or choose those in quarantine with -quarantined"},
		{name: "RetryBoth", args: []string{"outbox", "retry", "0193c000-0000-7000-8000-000000000001", "-quarantined"}, code: 2, want: "not both"},
		{name: "DiscardBadID", args: []string{"outbox", "discard", "1"}, code: 2, want: `invalid event id "1"`},
		{name: "PurgeWithoutAge", args: []string{"outbox", "purge", "-yes"}, code: 2, want: "give the minimum age with -older"},
		{name: "RestoreNothing", args: []string{"outbox", "restore"}, code: 2, want: "name the files to restore"},
		{name: "RestoreMissing", args: []string{"outbox", "restore", "nowhere.jsonl.gz"}, code: 1, want: "nowhere.jsonl.gz: no such file"},
		{name: "PurgeBadBatch", args: []string{"outbox", "purge", "-older", "1d", "-batch", "0"}, code: 2, want: "-batch must be at least 1"},
		{name: "PurgeYoung", args: []string{"inbox", "purge", "-older", "23h", "-yes"}, code: 2, want: "-older 23h0m0s: records must be kept for at least 24h0m0s"},
		{name: "CallsBadState", args: []string{"calls", "list", "-state", "lost"}, code: 2, want: `-state "lost": must be one of open, started, done, failed, unknown, ready, all`},
		{name: "TwoGroups", args: []string{"dlq", "groups", "4e1877234fb7", "4e1877234fb8"}, code: 2, want: "semel dlq groups takes at most one group"},
		{name: "BadGroup", args: []string{"dlq", "groups", "shipping"}, code: 2, want: `"shipping" is not a group: leave out the argument`},
		{name: "CallsBadLimit", args: []string{"calls", "list", "-limit", "0"}, code: 2, want: "-limit must be at least 1"},
		{name: "CallWithoutConsumer", args: []string{"calls", "show", "evt_1"}, code: 2, want: "semel calls show needs -consumer and one argument"},
		{name: "ResolveNothing", args: []string{"calls", "resolve", "-consumer", "billing", "-done"}, code: 2, want: "semel calls resolve needs -consumer and the ids of messages"},
		{name: "ResolveWithoutDecision", args: []string{"calls", "resolve", "-consumer", "billing", "evt_1", "-yes"}, code: 2, want: "give exactly one of -done, -not-done, -retry or -not-from-provider"},
		{name: "ResolveTwice", args: []string{"calls", "resolve", "-consumer", "billing", "evt_1", "-done", "-retry"}, code: 2, want: "give exactly one of"},
		{name: "ResolveResultWithoutDone", args: []string{"calls", "resolve", "-consumer", "billing", "evt_1", "-retry", "-result", "f"}, code: 2, want: "-result is for one message, with -done"},
		{name: "ResolveResultForSeveral", args: []string{"calls", "resolve", "-consumer", "billing", "evt_1", "evt_2", "-done", "-result", "f"}, code: 2, want: "-result is for one message, with -done"},
		{name: "ResolveResultForGroup", args: []string{"calls", "resolve", "-group", "4e1877234fb7", "-done", "-result", "f"}, code: 2, want: "-result is for one message, with -done"},
		{name: "ResolveGroupAndMessage", args: []string{"calls", "resolve", "-group", "4e1877234fb7", "evt_1", "-retry"}, code: 2, want: "with -group, not both"},
		{name: "ResolveGroupUnseen", args: []string{"calls", "resolve", "-group", "4e1877234fb7", "-retry", "-yes"}, code: 2, want: "first run the command without -yes"},
		{name: "ResolveBadGroup", args: []string{"calls", "resolve", "-group", "4e1877234fb7:10", "-retry"}, code: 2, want: "a group is 12 lowercase hexadecimal digits"},
		{name: "ResolveBadOperator", args: []string{"calls", "resolve", "-consumer", "billing", "evt_1", "-retry", "-by", "ann\x1b[2J"}, code: 2, want: `-by "ann\x1b[2J": a name must be text`},
		{name: "RecoverBoth", args: []string{"recover", "-yes", "-accept"}, code: 2, want: "-yes and -accept are mutually exclusive"},
		{name: "RecoverEmptyConsumer", args: []string{"recover", "-accept", "-consumer", ""}, code: 2, want: "-consumer is empty"},
		{name: "CheckNegativeUnknown", args: []string{"check", "-max-unknown-calls", "-1"}, code: 1, want: "must not be negative"},
		{name: "CheckNegative", args: []string{"check", "-max-dead", "-1"}, code: 1, want: "must not be negative"},
		{name: "CheckNegativeUnowned", args: []string{"check", "-max-unowned", "-1"}, code: 1, want: "must not be negative"},
		{name: "CheckUnknownFlag", args: []string{"check", "-max-ded", "1"}, code: 1, want: "flag provided but not defined"},
		{name: "CheckNoDatabase", args: []string{"check", "-max-dead", "1"}, code: 1, want: "set $DATABASE_URL or give -database"},
		{name: "CheckUnreachable", url: nowhere, args: []string{"check", "-max-dead", "1"}, code: 1, want: `connect to database "db"`},
		{name: "NoDatabase", args: []string{"migrate", "status"}, code: 2, want: "set $DATABASE_URL or give -database"},
		{name: "NoConnectionString", url: "postgres://user:hunter2@[bad/db", args: []string{"dlq", "list"}, code: 2, want: "read the connection string in $DATABASE_URL"},
		{name: "NoConnectionStringFlag", args: []string{"dlq", "list", "-database", "user password=hunter2"}, code: 2, want: "read the connection string in -database"},
		{name: "Unreachable", url: nowhere, args: []string{"dlq", "list"}, code: 1, want: `connect to database "db" on 127.0.0.1:1 as "user" (from $DATABASE_URL): `},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()

			r := semel(t, tt.url, tt.args...)

			require.Equal(t, tt.code, r.code, r.stderr)
			require.Empty(t, r.stdout)
			require.True(t, strings.HasPrefix(r.stderr, "semel: "), r.stderr)
			require.Contains(t, r.stderr, tt.want)
			require.NotContains(t, r.stderr, "hunter2")
		})
	}
}
