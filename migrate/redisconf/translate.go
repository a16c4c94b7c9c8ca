package redisconf

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/rondokv/rondo/conf"
)

// Outcome says what became of a directive.
type Outcome string

// The outcomes.
const (
	Translated Outcome = "translated" // Rondo's settings have its effect
	NotNeeded  Outcome = "not_needed" // it can be dropped
	Manual     Outcome = "manual"     // all or part of it has no counterpart, so the operator must decide
	Unknown    Outcome = "unknown"    // this package knows no directive of the name
)

// Note accounts for one directive.
type Note struct {
	Place     string
	Directive string // with its arguments, unless they may be secret
	Outcome   Outcome
	Text      string // sentences: what it became, why it is not needed, or what to do
}

// Value is a setting of Rondo that differs from its default.
type Value struct {
	Name, Text string
	Secret     bool
	Implied    bool // no directive has set it: it is Redis's default
}

// Translation is Rondo's counterpart of a configuration.
type Translation struct {
	Values []Value // in the order of the manual, without users
	Users  []User
	Notes  []Note  // one for each directive, in their order
	Cache  []Value // suggested in place of maxmemory; nil unless the configuration describes a cache
	Single bool    // the server is no node of a Redis Cluster
}

// Count returns how many directives have one of the outcomes.
func (t Translation) Count(outcomes ...Outcome) (n int) {
	for _, note := range t.Notes {
		if slices.Contains(outcomes, note.Outcome) {
			n++
		}
	}
	return n
}

// Translate returns an error for a configuration that redis-server would refuse too, if a guess could be harmful.
func Translate(directives []Directive) (Translation, error) {
	t := &translator{config: conf.Default(), last: map[string]*entry{}}
	for _, d := range directives {
		if err := t.add(d); err != nil {
			return Translation{}, err
		}
	}
	for _, step := range []func() error{t.network, t.data, t.limits, t.access} {
		if err := step(); err != nil {
			return Translation{}, err
		}
	}
	var out Translation
	for _, e := range t.entries {
		if e.outcome == "" {
			t.plain(e)
		}
		out.Notes = append(out.Notes, Note{Place: e.Place, Directive: e.shown(), Outcome: e.outcome, Text: e.text})
	}
	if len(out.Notes) > 0 && out.Count(Unknown) == len(out.Notes) {
		return Translation{}, directives[0].errorf("no line has a directive of Redis; expected a redis.conf")
	}
	if err := t.config.Validate(); err != nil {
		return Translation{}, fmt.Errorf("the translated settings do not go together: %w", err)
	}
	for _, s := range conf.Settings() {
		if text := s.Get(t.config); text != s.Default() {
			out.Values = append(out.Values, Value{Name: s.Name, Text: text, Secret: s.Secret, Implied: t.implied(s.Name)})
		}
	}
	out.Users, out.Cache = t.users, t.cacheSuggestion()
	out.Single = !t.last["cluster-enabled"].is("yes")
	return out, nil
}

// entry is a directive with its verdict. A nil entry stands for a directive that is absent: it has no value, and ignores verdicts.
type entry struct {
	Directive
	key     string // the name in its current spelling
	outcome Outcome
	text    string
}

func (e *entry) value() string {
	if e == nil {
		return ""
	}
	return strings.Join(e.Args, " ")
}

func (e *entry) is(values ...string) bool {
	return slices.Contains(values, strings.ToLower(e.value()))
}

// note sets the verdict, and replaces an earlier one.
func (e *entry) note(o Outcome, format string, args ...any) {
	if e != nil {
		e.outcome, e.text = o, fmt.Sprintf(format, args...)
	}
}

// remark adds a sentence to the verdict of a directive that was translated.
func (e *entry) remark(o Outcome, format string, args ...any) {
	if e != nil && e.outcome == Translated {
		e.note(o, "%s %s", e.text, fmt.Sprintf(format, args...))
	}
}

// shown returns the directive without the arguments that may be secret. A misspelled requirepass is unknown.
func (e *entry) shown() string {
	args := e.Args
	switch s, _ := e.setting(); {
	case e.key == "user" || e.key == "rename-command" || e.key == "loadmodule":
		args = args[:1]
	case s.Secret || e.outcome == Unknown || isSecret(e.key) || isModuleSetting(e.key):
		args = nil
	}
	words := []string{e.Name}
	for _, arg := range args {
		words = append(words, Printable(cmp.Or(arg, `""`)))
	}
	return strings.Join(words, " ")
}

// setting returns the setting that package conf knows by the directive's name.
func (e *entry) setting() (conf.Setting, bool) {
	s, ok := conf.Lookup(e.key)
	return s, ok && s.Redis != ""
}

type translator struct {
	entries []*entry
	last    map[string]*entry // by key: the directive that Redis obeys
	config  conf.Config
	users   []User
}

// add takes the next directive. It replaces an earlier directive of the same name, unless Redis adds up their effects.
func (t *translator) add(d Directive) error {
	e := &entry{Directive: d, key: currentName(d.Name)}
	s, isSetting := e.setting()
	switch {
	case e.key == "sentinel":
		return d.errorf("this file configures Sentinel, not a Redis server. Import the master's redis.conf instead. " +
			"Every Rondo node can act as a Sentinel: see docs/sentinel.md")
	case len(d.Args) == 0 && e.key != "save" && (isSetting || findOther(e.key) != nil || accumulates(e.key)):
		return d.errorf("%s has no value", d.Name)
	case len(d.Args) > 1 && isSetting && s.Kind != conf.KindLimit && e.key != "latency-tracking-info-percentiles":
		return d.errorf("%s takes one value; put quotes around a value with spaces", d.Name)
	}
	if earlier := t.last[e.key]; earlier != nil && !accumulates(e.key) {
		earlier.note(NotNeeded, "It is replaced by %s.", cmp.Or(d.Place, d.Name))
	}
	t.entries, t.last[e.key] = append(t.entries, e), e
	return nil
}

func accumulates(key string) bool {
	return slices.Contains([]string{"include", "save", "user", "rename-command", "loadmodule", "client-output-buffer-limit"}, key)
}

// implied reports whether one of the two settings whose defaults differ from Redis's has no directive.
func (t *translator) implied(name string) bool {
	return name == "proto-max-bulk-len" && t.last[name] == nil && t.config.MaxBulk == redisMaxBulk || name == "listen" && t.last["bind"] == nil
}

// all returns the directives of one name.
func (t *translator) all(key string) []*entry {
	return slices.DeleteFunc(slices.Clone(t.entries), func(e *entry) bool { return e.key != key })
}

// set changes a setting on behalf of e, and gives e its verdict. It reports whether the setting accepts the text.
func (t *translator) set(e *entry, name, text string) bool {
	s, ok := conf.Lookup(name)
	if !ok {
		panic("redisconf: no setting " + name)
	}
	err := s.Set(&t.config, text)
	if err == nil && !utf8.ValidString(text) {
		err = errors.Join(&conf.Error{Expected: "text in UTF-8"}, s.Set(&t.config, s.Default()))
	}
	var refusal *conf.Error
	switch now := s.Get(t.config); {
	case errors.As(err, &refusal):
		e.note(Manual, "Rondo does not accept this value, so %s keeps its default. Set it to %s.", s.Name, refusal.Expected)
	case now == s.Default():
		e.note(Translated, "This is the default of Rondo too.")
	case s.Secret:
		e.note(Translated, "It became %s.", s.Name)
	default:
		e.note(Translated, "It became %s: %s.", s.Name, Printable(now))
	}
	return err == nil
}

// plain translates a directive that does not depend on other directives.
func (t *translator) plain(e *entry) {
	s, isSetting := e.setting()
	switch o := findOther(e.key); {
	case isSetting && s.Inert:
		e.note(NotNeeded, "Rondo encodes its data in its own way.")
	case isSetting:
		t.set(e, s.Name, e.value())
	case e.key == "include" && len(e.Files) == 0:
		e.note(Manual, "No file matches. If the Redis server has such files, copy them here and import again.")
	case e.key == "include":
		e.note(Translated, "The directives of %s are listed here too.", Printable(strings.Join(e.Files, ", ")))
	case o != nil && o.manual != "" && !e.is(o.harmless...):
		e.note(Manual, "%s", o.manual)
	case o != nil:
		e.note(NotNeeded, "%s", cmp.Or(o.unneeded, "This value asks for nothing that Rondo lacks."))
	case conf.IsRetired(e.key):
		e.note(NotNeeded, "Rondo has no such setting. %s.", conf.RetiredAdvice)
	case isModuleSetting(e.key):
		e.note(NotNeeded, "It belongs to a module or a data type that Rondo lacks.")
	default:
		e.note(Unknown, "Rondo does not know this directive. Check its spelling. If it is right, look for a counterpart in docs/configuration.md.")
	}
}

// currentName returns one name for all spellings of a directive.
func currentName(name string) string {
	switch name {
	case "commandlog-execution-slower-than":
		return "slowlog-log-slower-than"
	case "commandlog-slow-execution-max-len":
		return "slowlog-max-len"
	}
	if s, ok := conf.Lookup(name); ok && s.Redis == name {
		return s.Name
	}
	return strings.NewReplacer("slave", "replica", "primary", "master", "_cpulist", "-cpulist", "aof_rewrite", "aof-rewrite").Replace(name)
}
