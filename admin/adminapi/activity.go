package adminapi

import (
	"fmt"
	"strconv"
	"strings"
)

// Activity is what the clients of all members are doing. It shows keys and values, so GET /admin/activity needs the password.
type Activity struct {
	Slow []SlowCommand `json:"slow"` // the latest of each node, newest first
	// HotKeys are the busiest first. A node samples keys for a minute after it was asked, so the first reply has none.
	HotKeys []HotKey `json:"hot_keys"`
	// Clients are the clients of each node that matter most: first those with a backlog, then the most active.
	Clients     []Connection `json:"clients"`
	ClientCount int          `json:"client_count"` // including those that are not listed
	Missing     []string     `json:"missing"`      // the ids of members that gave no answer
	Denied      []string     `json:"denied"`       // the parts that are withheld, wholly or partly, because of the user's rights
}

// The values of Activity.Denied.
const (
	PartSlow    = "slow"
	PartHotKeys = "hot_keys"
	PartClients = "clients"
)

// SlowCommand is an entry of a node's SLOWLOG. Its arguments are redacted and cut as in SLOWLOG GET, but have no markers.
type SlowCommand struct {
	Node       string `json:"node"`
	ID         int64  `json:"id"`
	TimeMs     int64  `json:"time_ms"`
	DurationUs int64  `json:"duration_us"`
	DB         int    `json:"db"`
	User       Text   `json:"user"`
	Args       []Text `json:"args"`
	Client     string `json:"client"` // address
	ClientName Text   `json:"client_name"`

	OmittedBytes []int `json:"omitted_bytes"` // for each of Args, how many bytes were cut from its end
	OmittedArgs  int   `json:"omitted_args"`  // how many arguments followed Args
	Partitions   int   `json:"partitions"`    // how many a transaction over several slots has touched; 0 for other commands
}

// HotKey is a key with an estimate of its commands over the last few seconds, summed over all nodes.
type HotKey struct {
	DB       int  `json:"db"`
	Key      Text `json:"key"`
	KeyBytes int  `json:"key_bytes"` // the length of the name; Key is only its beginning if it is shorter
	// Sum is a checksum of the whole name. It distinguishes long names with the same beginning.
	Sum             uint32  `json:"sum"`
	PerSecond       float64 `json:"per_second"` // including writes
	WritesPerSecond float64 `json:"writes_per_second"`
}

// Cut reports whether Key is only the beginning of the name.
func (k HotKey) Cut() bool { return len(k.Key) < k.KeyBytes }

// Connection is a client of a node. Its fields are those of CLIENT LIST; long names are cut.
type Connection struct {
	Node          string `json:"node"`
	ID            int64  `json:"id"`
	Addr          string `json:"addr"`
	Name          Text   `json:"name"`
	User          Text   `json:"user"`
	Library       Text   `json:"library"` // name and version
	DB            int    `json:"db"`
	Command       string `json:"command"` // the last one
	Flags         string `json:"flags"`
	AgeSeconds    int64  `json:"age_seconds"`
	IdleSeconds   int64  `json:"idle_seconds"`
	BytesIn       int64  `json:"bytes_in"`
	BytesOut      int64  `json:"bytes_out"`
	BufferedBytes int64  `json:"buffered_bytes"` // unfinished commands, queued commands and unread replies
}

// Text is any bytes that a client chose, such as a key. In JSON and in String it is printable ASCII, with the escapes that redis-cli shows
// and accepts between double quotes: \\ \" \n \r \t \a \b and \xhh.
type Text []byte

// The bytes that have an escape of one letter, and these letters.
const (
	escapedBytes  = "\\\"\n\r\t\a\b"
	escapeLetters = `\"nrtab`
)

func (t Text) String() string {
	out := make([]byte, 0, len(t))
	for _, c := range t {
		switch i := strings.IndexByte(escapedBytes, c); {
		case i >= 0:
			out = append(out, '\\', escapeLetters[i])
		case c < ' ' || c > '~':
			out = fmt.Appendf(out, `\x%02x`, c)
		default:
			out = append(out, c)
		}
	}
	return string(out)
}

// MarshalText implements encoding.TextMarshaler.
func (t Text) MarshalText() ([]byte, error) { return []byte(t.String()), nil }

// UnmarshalText implements encoding.TextUnmarshaler.
func (t *Text) UnmarshalText(b []byte) (err error) {
	*t, err = ParseText(string(b))
	return err
}

// ParseText is the inverse of Text.String. Bytes other than the backslash may also stand for themselves.
func ParseText(s string) (Text, error) {
	out := make(Text, 0, len(s))
	for {
		plain, rest, found := strings.Cut(s, `\`)
		if out = append(out, plain...); !found {
			return out, nil
		}
		c, n := unescape(rest)
		if n == 0 {
			return nil, fmt.Errorf(`%q is no escape: write \\ for a backslash, and \xhh for any byte`, `\`+rest[:min(len(rest), 3)])
		}
		out, s = append(out, c), rest[n:]
	}
}

// unescape reads what follows a backslash. It returns the byte and the length of its escape; 0 if there is none.
func unescape(s string) (c byte, n int) {
	if len(s) >= 3 && s[0] == 'x' {
		if v, err := strconv.ParseUint(s[1:3], 16, 8); err == nil {
			return byte(v), 3
		}
	}
	if s != "" {
		if i := strings.IndexByte(escapeLetters, s[0]); i >= 0 {
			return escapedBytes[i], 1
		}
	}
	return 0, 0
}
