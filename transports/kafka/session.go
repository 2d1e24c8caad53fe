package kafka

import (
	"errors"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// shortSession is how long the partitions of a killed member wait. The client's own default is 45 s.
const shortSession = 10 * time.Second

// errShortSessionRefused ends a member, so that the Run joins again with the client's default.
var errShortSessionRefused = errors.New("the brokers refuse the short session")

// allowShortSession reports whether the user's options leave the session to the source. A static
// member must restart within its session, and rare heartbeats need a long one too.
//
// Only a client can read options. This one gets just those of the group, so the user's hooks and
// logger never see it. Without topics it connects to no broker.
func allowShortSession(opts []kgo.Opt) bool {
	const unset = 24*time.Hour + time.Millisecond
	ofGroup := []kgo.Opt{kgo.ConsumerGroup("none"), kgo.DisableClientMetrics(), kgo.SessionTimeout(unset)}
	for _, opt := range opts {
		if _, ok := opt.(kgo.GroupOpt); ok {
			ofGroup = append(ofGroup, opt)
		}
	}
	client, err := kgo.NewClient(ofGroup...)
	if err != nil {
		return false // The member's client reports invalid options.
	}
	defer client.Close()
	return client.OptValue(kgo.SessionTimeout) == unset &&
		client.OptValue(kgo.InstanceID) == "" &&
		client.OptValue(kgo.HeartbeatInterval).(time.Duration) <= shortSession/3
}

// sessionDefaults returns the options for the member's session, which the user's may override.
func (m *member) sessionDefaults() []kgo.Opt {
	if !m.hasShortSession {
		return nil
	}
	return []kgo.Opt{kgo.SessionTimeout(shortSession), kgo.RetryTimeoutFn(retryTimeout)}
}

// retryTimeout keeps the client's default limits, which would shrink with the session. A new
// coordinator starts all sessions anew, so a member that keeps trying keeps its partitions.
func retryTimeout(key int16) time.Duration {
	switch kmsg.Key(key) {
	case kmsg.JoinGroup, kmsg.SyncGroup, kmsg.Heartbeat, kmsg.ConsumerGroupHeartbeat:
		return 45 * time.Second
	default:
		return 30 * time.Second
	}
}
