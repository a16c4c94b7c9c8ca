package conf

import (
	"fmt"
	"strconv"
	"strings"
	"time"
)

// OutputLimits bound what waits for one client, in bytes.
type OutputLimits struct {
	Replies  int64
	Messages PushLimits
}

// PushLimits bound what waits for a client that has subscribed to channels. It is closed above Hard bytes, and when more than Soft bytes wait
// for longer than SoftFor; 0: no limit.
type PushLimits struct {
	Hard, Soft int64
	SoftFor    time.Duration
}

// outputLimit reads Redis's client-output-buffer-limit: four words for each class of clients, of which those that are not named keep theirs. A
// single size is the limit of normal clients. Their soft limit and its seconds must be 0.
func outputLimit(lo, hi int64, field func(*Config) *OutputLimits) codec {
	k := size(lo, hi, func(c *Config) *int64 { return &field(c).Replies })
	plain, bytes := k.set, k.redis
	k.Kind, k.separator = KindLimit, " "
	k.Expects = fmt.Sprintf("normal <hard limit from %s to %s> 0 0 (replies have no soft limit), "+
		"pubsub <hard limit> <soft limit> <seconds>, or both; 0: no limit", FormatSize(lo), FormatSize(hi))
	k.set = func(c *Config, text string) bool {
		f := strings.Fields(strings.ToLower(text))
		if len(f) == 1 {
			return plain(c, f[0])
		}
		next := *c
		for ; len(f) >= 4; f = f[4:] {
			switch {
			case f[0] == "normal" && f[2] == "0" && f[3] == "0" && plain(&next, f[1]):
			case f[0] == "pubsub" && field(&next).Messages.parse(f[1:4]):
			default:
				return false
			}
		}
		if len(f) > 0 || text == "" {
			return false
		}
		*field(c) = *field(&next)
		return true
	}
	k.get = func(c *Config) string {
		return "normal " + FormatSize(field(c).Replies) + " 0 0 " + field(c).Messages.text(FormatSize)
	}
	k.redis = func(c *Config) string {
		return "normal " + bytes(c) + " 0 0 " + field(c).Messages.text(func(n int64) string { return strconv.FormatInt(n, 10) })
	}
	return k
}

func (l *PushLimits) parse(words []string) bool {
	hard, badHard := ParseSize(words[0])
	soft, badSoft := ParseSize(words[1])
	seconds, badSeconds := strconv.ParseInt(words[2], 10, 32)
	if badHard != nil || badSoft != nil || badSeconds != nil || hard < 0 || soft < 0 || seconds < 0 {
		return false
	}
	*l = PushLimits{Hard: hard, Soft: soft, SoftFor: time.Duration(seconds) * time.Second}
	return true
}

func (l *PushLimits) text(size func(int64) string) string {
	return fmt.Sprintf("pubsub %s %s %d", size(l.Hard), size(l.Soft), l.SoftFor/time.Second)
}
