package doctor

import (
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// PostgreSQL lets commits wait for the clients that synchronous_standby_names lists ("the setting"). If
// too few are connected, every commit waits. If a listed client is no standby, it can confirm a commit that
// a failover then loses. This file compares the setting with the connected clients.

// WALSender is a connection that streams the server's write-ahead log to a client.
type WALSender struct {
	// Name is the client's application_name.
	Name string

	// SyncState is "sync", "quorum", "potential" or "async". It is empty if the role may not see it.
	SyncState string

	// MayBeStandby is false for a client that cannot be promoted, such as a relay,
	// Debezium or pg_receivewal.
	MayBeStandby bool
}

// mayConfirm reports whether commits may be waiting for this client, if the setting lists it.
// A standby that is still catching up is "potential", and confirms nothing.
func (s WALSender) mayConfirm() bool {
	return s.SyncState == "" || s.SyncState == "sync" || s.SyncState == "quorum"
}

// standbySetting is the meaning of a synchronous_standby_names that is not empty. FIRST and
// ANY choose differently among the listed clients, but need equally many of them.
type standbySetting struct {
	needed int
	names  []string
}

// anyName in the setting matches every WAL sender, also in quotes.
const anyName = "*"

var (
	// standbyCount matches a setting with a count, such as "ANY 2 (a, b, c)". standbyName matches one name of
	// the list, with or without quotes.
	standbyCount = regexp.MustCompile(`(?is)^(?:first|any)?[[:space:]]*(\d+)[[:space:]]*\((.*)\)$`)
	standbyName  = regexp.MustCompile(`"(?:[^"]|"")*"|[^[:space:],()"]+`)
)

// parseStandbySetting reads a value that the server has accepted. It reports false
// for a form that PostgreSQL 18 does not have.
func parseStandbySetting(text string) (standbySetting, bool) {
	count, list := "1", text
	if m := standbyCount.FindStringSubmatch(strings.TrimSpace(text)); m != nil {
		count, list = m[1], m[2]
	}
	needed, err := strconv.Atoi(count)
	names := standbyName.FindAllString(list, -1)
	// Apart from the names and white space, a valid list has only one comma between each two names.
	separators := strings.Join(strings.Fields(standbyName.ReplaceAllString(list, "")), "")
	if err != nil || len(names) == 0 || separators != strings.Repeat(",", len(names)-1) {
		return standbySetting{}, false
	}
	for i, name := range names {
		if name[0] == '"' {
			names[i] = strings.ReplaceAll(name[1:len(name)-1], `""`, `"`)
		}
	}
	return standbySetting{needed: needed, names: names}, true
}

// has reports whether the setting lists name. It ignores case, as the server does even for a quoted name.
func (s standbySetting) has(name string) bool {
	return slices.ContainsFunc(s.names, func(listed string) bool { return strings.EqualFold(listed, name) })
}

// judgeStandbys compares a synchronous_standby_names that is not empty with the connected clients.
// The result is OK only if the server says that enough standbys confirm commits, and no other client can.
func judgeStandbys(text string, senders []WALSender) Finding {
	finding := func(level Level, found, why, do string) Finding {
		return Finding{Check: failoverCheck, Level: level, Found: found, Why: why, Do: do}
	}
	setting, ok := parseStandbySetting(text)
	if !ok {
		return finding(NotChecked, "synchronous_standby_names has an unknown form: "+text,
			"commits may be waiting for a standby", "compare the setting with sync_state in pg_stat_replication")
	}

	var confirming int                      // the listed clients that may confirm commits
	var hidden bool                         // set if the role may not see the state of a listed client
	var namedOthers, unnamedOthers []string // the clients that are not standbys, listed by name or through *
	for _, s := range senders {
		isListed := setting.has(s.Name) || setting.has(anyName)
		if !isListed || s.SyncState == "async" {
			continue
		}
		hidden = hidden || s.SyncState == ""
		if s.mayConfirm() {
			confirming++
		}
		switch {
		case s.MayBeStandby:
		case setting.has(s.Name):
			namedOthers = append(namedOthers, s.Name)
		default:
			unnamedOthers = append(unnamedOthers, s.Name)
		}
	}

	const waits = "every commit waits, so consumers and relays pause"
	const start = "start the standby or let it catch up, and check that its application_name is in synchronous_standby_names"
	switch {
	case confirming == 0:
		return finding(Problem, "no synchronous standby is connected and up to date; synchronous_standby_names is "+text, waits, start)
	case confirming < setting.needed:
		return finding(Problem, fmt.Sprintf("commits need %d synchronous standbys, and at most %d can confirm them; synchronous_standby_names is %s",
			setting.needed, confirming, text), waits, start)
	case len(unnamedOthers) > 0:
		return finding(Problem, fmt.Sprintf("the * in synchronous_standby_names matches clients that are not standbys: %q", unnamedOthers),
			"such a client can block commits, or confirm a commit that no standby has", "list the standbys by name instead")
	case len(namedOthers) > 0:
		return finding(NotChecked, fmt.Sprintf("synchronous_standby_names lists clients that are not physical standbys: %q", namedOthers),
			"such a client can confirm a commit that no standby has", "list only standbys that may be promoted, unless your failover uses that client's copy")
	case hidden:
		return finding(NotChecked, "enough clients match synchronous_standby_names, but this role lacks permission to see whether they confirm commits",
			"if they are catching up or are not standbys, commits may wait", "grant pg_read_all_stats or pg_monitor to this role")
	}
	return finding(OK, "commits wait for a synchronous standby", "", "")
}
