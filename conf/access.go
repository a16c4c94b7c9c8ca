package conf

import (
	"bytes"
	"cmp"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"time"

	"go.yaml.in/yaml/v3"
)

// User is one of users. Its levels are as CONSISTENCY writes them, empty where it has none of its own.
type User struct {
	Name   string `json:"name"`
	Hash   string `json:"hash,omitempty"` // SHA-256 of the password, 64 hex digits; may be empty
	NoPass bool   `json:"nopass,omitempty"`
	Off    bool   `json:"off,omitempty"`
	Read   string `json:"read,omitempty"`
	Write  string `json:"write,omitempty"`
	// Rules are modifiers of ACL SETUSER, separated by spaces. They are applied to a user without rights. Empty: the user has all rights.
	Rules string `json:"rules,omitempty"`
}

// ChannelDefault is the setting acl-pubsub-default.
type ChannelDefault string

// The values of ChannelDefault.
const (
	ResetChannels ChannelDefault = "resetchannels"
	AllChannels   ChannelDefault = "allchannels"
)

// KeyspaceRule is one of keyspaces: what holds for keys that begin with Prefix.
type KeyspaceRule struct {
	Prefix string `json:"prefix"`
	Read   string `json:"read,omitempty"`
	Write  string `json:"write,omitempty"`
	Cache  string `json:"cache,omitempty"` // a duration: the keys are a cache, and expire after it unless they are written with an expiry
	// Conflict says what becomes of concurrent writes of a string. Empty means ConflictLWW.
	Conflict string `json:"conflict,omitempty"`
}

// The values of KeyspaceRule.Conflict.
const (
	ConflictLWW      = "lww"      // the last write wins
	ConflictSiblings = "siblings" // all concurrent values are kept
)

// Lifetime returns Cache as a duration, 0 for none.
func (r *KeyspaceRule) Lifetime() time.Duration {
	d, _ := ParseDuration(r.Cache)
	return d
}

// Bounds of lists.
const (
	maxUsers         = 1000
	maxKeyspaceRules = 256
	maxPrefixBytes   = 1024
	maxUserNameBytes = 256
)

// UserList is users as a list.
func (c Config) UserList() []User {
	users, _ := parseUsers(c.Users)
	return users
}

// KeyspaceRules is keyspaces as a list.
func (c Config) KeyspaceRules() []KeyspaceRule {
	rules, _ := parseKeyspaces(c.Keyspaces)
	return rules
}

const expectUsers = `a list such as [{name: app, password: secret, read: ONE, write: QUORUM}]: of each user the name, either password, hash (SHA-256 of the password, 64 hex digits) or nopass: yes, and if wanted rules (modifiers of ACL SETUSER, such as "~app:* +@read"), level, read, write and off: yes; of the user default only rules, levels and off`

const expectKeyspaces = `a list such as [{prefix: "session:", read: ONE, write: QUORUM, sloppy: yes}]: of each rule the prefix, no two the same, and level, or read and write or one of them, with sloppy: yes or not; for a cache also cache, a duration such as 1h after which keys expire that are written without an expiry; to keep concurrent writes of strings, conflict: siblings (the default is lww)`

func users(field func(*Config) *string) codec { return list(expectUsers, parseUsers, field) }

func keyspaces(field func(*Config) *string) codec {
	return list(expectKeyspaces, parseKeyspaces, field)
}

// list reads a YAML list and keeps it as JSON, which is YAML too, with every item in one form.
func list[T any](expects string, parse func(text string) ([]T, error), field func(*Config) *string) codec {
	c := textCodec(KindList, expects, field, func(text string) (string, bool) {
		items, err := parse(text)
		if err != nil || len(items) == 0 {
			return "", err == nil
		}
		return asJSON(items), true
	})
	c.mistake = func(text string) string {
		var wrong expectedError
		if _, err := parse(text); errors.As(err, &wrong) {
			return string(wrong)
		}
		return listMistake(text, expects)
	}
	return c
}

func asJSON(v any) string {
	var b strings.Builder
	enc := json.NewEncoder(&b)
	enc.SetEscapeHTML(false)
	if enc.Encode(v) != nil {
		return "" // never: it is text and truth values
	}
	return strings.TrimSuffix(b.String(), "\n")
}

// listMistake explains why a list was refused, beyond that it is no list.
func listMistake(text, expects string) string {
	var n yaml.Node
	if yaml.Unmarshal([]byte(text), &n) == nil {
		if tagged, first := taggedText(strings.Split(text, "\n"), &n); tagged != nil {
			return needQuotes(first)
		}
	}
	return expects
}

// expectedError is a mistake in one item of a list. Its text completes "expected ...".
type expectedError string

func (e expectedError) Error() string { return "expected " + string(e) }

var errItem = errors.New("an item of the list is not as expected")

// decodeList reads a list in YAML; fields that are not known are errors.
func decodeList[T any](text string, most int) ([]T, error) {
	if strings.TrimSpace(text) == "" {
		return nil, nil
	}
	var n yaml.Node
	if err := yaml.Unmarshal([]byte(text), &n); err != nil {
		return nil, err
	}
	if tagged, _ := taggedText(strings.Split(text, "\n"), &n); tagged != nil {
		return nil, errItem
	}
	dec := yaml.NewDecoder(bytes.NewReader([]byte(text)))
	dec.KnownFields(true)
	var items []T
	if err := dec.Decode(&items); err != nil {
		return nil, err
	}
	if err := dec.Decode(new(any)); !errors.Is(err, io.EOF) || len(items) > most {
		return nil, errItem
	}
	return items, nil
}

// levels are how a user or a rule may name its levels.
type levels struct {
	Level string `yaml:"level"`
	Read  string `yaml:"read"`
	Write string `yaml:"write"`
}

// settle returns the levels for reads and writes in upper case.
func (l levels) settle() (read, write string, ok bool) {
	if l.Level != "" {
		if l.Read != "" || l.Write != "" {
			return "", "", false
		}
		l.Read, l.Write = l.Level, l.Level
	}
	for _, of := range []struct {
		from string
		to   *string
	}{{l.Read, &read}, {l.Write, &write}} {
		if of.from == "" {
			continue
		}
		if *of.to, ok = knownLevel(of.from); !ok {
			return "", "", false
		}
	}
	return read, write, true
}

func parseUsers(text string) ([]User, error) {
	type item struct {
		Name     string    `yaml:"name"`
		Password *string   `yaml:"password"`
		Hash     string    `yaml:"hash"`
		NoPass   bool      `yaml:"nopass"`
		Off      bool      `yaml:"off"`
		Rules    yaml.Node `yaml:"rules"` // a pointer would take "rules:" without a value for no entry, and grant everything
		levels   `yaml:",inline"`
	}
	items, err := decodeList[item](text, maxUsers)
	if err != nil {
		return nil, err
	}
	var all []User
	seen := map[string]bool{}
	for _, in := range items {
		u := User{Name: in.Name, Hash: in.Hash, NoPass: in.NoPass, Off: in.Off}
		given := one(in.Password != nil) + one(in.Hash != "") + one(in.NoPass)
		if in.Password != nil {
			sum := sha256.Sum256([]byte(*in.Password))
			u.Hash = hex.EncodeToString(sum[:])
		}
		want := 1
		if in.Name == "default" {
			want = 0 // its password is requirepass
		}
		if !in.Rules.IsZero() {
			if u.Rules, err = parseRules(&in.Rules, in.Name); err != nil {
				return nil, err
			}
			want = min(want, given) // the rules may have the passwords
		}
		var ok bool
		if u.Read, u.Write, ok = in.settle(); !ok || given != want || u.Hash != "" && !isHash(u.Hash) || !isUserName(in.Name) || seen[in.Name] {
			return nil, errItem
		}
		seen[in.Name] = true
		all = append(all, u)
	}
	return all, nil
}

// parseRules returns a user's rules with single spaces. The node checks their meaning when it starts.
func parseRules(rules *yaml.Node, user string) (string, error) {
	var text string
	if rules.Decode(&text) != nil {
		return "", errItem
	}
	words := strings.FieldsFunc(text, func(r rune) bool { return strings.ContainsRune(" \t\n\v\f\r", r) })
	if len(words) == 0 {
		return "-@all", nil
	}
	for _, w := range words {
		if strings.IndexAny(strings.TrimLeft(w, "("), "<>") == 0 {
			return "", expectedError(fmt.Sprintf("no password in the rules of the user %q: use password, hash or the rule #hash", user))
		}
	}
	return strings.Join(words, " "), nil
}

func one(b bool) int {
	if b {
		return 1
	}
	return 0
}

func isUserName(name string) bool {
	return name != "" && len(name) <= maxUserNameBytes && !strings.ContainsFunc(name, func(r rune) bool { return r <= ' ' || r == 0x7f })
}

func isHash(text string) bool {
	return len(text) == 2*sha256.Size && !strings.ContainsFunc(text, func(r rune) bool { return !(r >= '0' && r <= '9' || r >= 'a' && r <= 'f') })
}

func parseKeyspaces(text string) ([]KeyspaceRule, error) {
	type item struct {
		Prefix   string `yaml:"prefix"`
		Sloppy   bool   `yaml:"sloppy"`
		Cache    string `yaml:"cache"`
		Conflict string `yaml:"conflict"`
		levels   `yaml:",inline"`
	}
	items, err := decodeList[item](text, maxKeyspaceRules)
	if err != nil {
		return nil, cmp.Or(unknownRuleField(text), err)
	}
	var all []KeyspaceRule
	seen := map[string]bool{}
	for _, in := range items {
		r := KeyspaceRule{Prefix: in.Prefix, Cache: in.Cache, Conflict: strings.ToLower(in.Conflict)}
		switch {
		case r.Conflict != "" && r.Conflict != ConflictLWW && r.Conflict != ConflictSiblings:
			return nil, expectedError(fmt.Sprintf("conflict: lww or conflict: siblings for the prefix %q, not %q", in.Prefix, in.Conflict))
		case r.Conflict == ConflictSiblings && r.Cache != "":
			return nil, expectedError(fmt.Sprintf("either cache or conflict: siblings for the prefix %q, not both", in.Prefix))
		}
		var ok bool
		if r.Read, r.Write, ok = in.settle(); !ok || r.Read+r.Write+r.Cache+r.Conflict == "" || in.Cache != "" && !isLifetime(r.Lifetime()) || in.Prefix == "" || len(in.Prefix) > maxPrefixBytes || seen[in.Prefix] {
			return nil, errItem
		}
		if (r.Read == LevelLinear || r.Write == LevelLinear) && (in.Sloppy || r.Cache != "") {
			return nil, expectedError(fmt.Sprintf("neither sloppy nor cache together with LINEAR for the prefix %q", in.Prefix))
		}
		if strings.ContainsAny(r.Cache, "dw") { // the stored rules and their fingerprints have this form
			r.Cache = formatDuration(r.Lifetime())
		}
		if in.Sloppy {
			r.Read, r.Write = sloppy(r.Read), sloppy(r.Write)
		}
		seen[in.Prefix] = true
		all = append(all, r)
	}
	return all, nil
}

// unknownRuleField returns the error for the first field that no rule of keyspaces has; nil if there is none. The list of users has no such
// message, because a mistyped password can turn into the name of a field.
func unknownRuleField(text string) error {
	known := []string{"prefix", "level", "read", "write", "sloppy", "cache", "conflict"}
	var rules []map[string]any
	_ = yaml.Unmarshal([]byte(text), &rules) // a text of another form has no fields to name
	for _, rule := range rules {
		for _, field := range slices.Sorted(maps.Keys(rule)) {
			if slices.Contains(known, field) {
				continue
			}
			expected := fmt.Sprintf("one of the fields %s in a rule, not %.64q", strings.Join(known, ", "), field)
			if meant := Closest(field, known); meant != "" {
				expected += fmt.Sprintf("; did you mean %q?", meant)
			}
			return expectedError(expected)
		}
	}
	return nil
}

// isLifetime reports whether keys of a cache may live so long.
func isLifetime(d time.Duration) bool { return d >= time.Second && d <= 365*24*time.Hour }

func sloppy(level string) string {
	if level == "" || strings.HasSuffix(level, sloppySuffix) {
		return level
	}
	return level + sloppySuffix
}

// checkTLS returns what is missing in the settings of TLS.
func (c Config) checkTLS() (errs []error) {
	if (c.TLSCert == "") != (c.TLSKey == "") {
		name := "tls.cert"
		if c.TLSKey == "" {
			name = "tls.key"
		}
		errs = append(errs, &Error{Setting: name, Expected: "a file: tls.cert and tls.key go together"})
	}
	if c.TLSCert == "" && c.TLSClientCA != "" {
		errs = append(errs, &Error{Setting: "tls.client-ca", Value: c.TLSClientCA, Expected: "tls.cert and tls.key with it"})
	}
	if c.TLSCert == "" && c.TLSAdminRequired {
		errs = append(errs, &Error{Setting: "tls.admin-required", Value: "yes", Expected: "tls.cert and tls.key with it"})
	}
	if c.PeerTLS == "" && c.PeerTLSName != "" {
		errs = append(errs, &Error{Setting: "peer-tls-name", Value: c.PeerTLSName, Expected: "peer-tls with it"})
	}
	if c.TLSCert == "" && c.TLSRequired {
		errs = append(errs, &Error{Setting: "tls.required", Value: "yes", Expected: "tls.cert and tls.key with it"})
	}
	return errs
}
