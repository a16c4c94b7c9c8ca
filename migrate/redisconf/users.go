package redisconf

import (
	"crypto/sha256"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/rondokv/rondo/conf"
	"github.com/rondokv/rondo/server/acl"
)

// User is an entry of the setting users.
type User struct {
	Name  string
	Rules string // modifiers of ACL SETUSER, with hashes in place of passwords
}

func (u User) yaml() string {
	return fmt.Sprintf("{name: %s, rules: %s}", strconv.Quote(u.Name), strconv.Quote(u.Rules))
}

// access translates users, requirepass and rename-command.
func (t *translator) access() error {
	tr := userTranslator{defaults: acl.Defaults{AllChannels: t.last["acl-pubsub-default"].is("allchannels")}}
	var err error
	if tr.denials, err = t.renames(); err != nil {
		return err
	}
	if e := t.last["aclfile"]; e.value() != "" {
		e.note(Translated, "Its users became the setting users. Rondo has no ACL file.")
	} else {
		e.note(NotNeeded, "It names no file.")
	}
	seen := map[string]*entry{}
	for _, e := range t.all("user") {
		name := e.Args[0]
		if earlier := seen[name]; earlier != nil {
			return e.errorf("the user %s is defined at %s too", Printable(name), earlier.Place)
		}
		if seen[name] = e; name != acl.DefaultUser {
			t.addUser(e, tr.translate(e, name, e.Args[1:]))
		}
	}
	t.defaultUser(tr, seen[acl.DefaultUser])
	return nil
}

// renames returns the rules that deny the commands of rename-command.
func (t *translator) renames() (denials []string, err error) {
	for _, e := range t.all("rename-command") {
		if len(e.Args) != 2 {
			return nil, e.errorf(`rename-command takes a command and its new name, or ""`)
		}
		rule := "-" + strings.ToLower(e.Args[0])
		switch {
		case !isRule(rule):
			e.note(NotNeeded, "Rondo does not have this command.")
			continue
		case rule == "-bgsave": // the rule would only forbid backups, but Redis goes on with its snapshots
			e.note(NotNeeded, "Rondo refuses this command to all clients. rondo admin backup keeps working.")
			continue
		case e.Args[1] == "":
			e.note(Translated, "Every user has the rule %s. Give it to new users too.", rule)
		default:
			e.note(Manual, "Rondo cannot rename commands, so every user has the rule %s. Give +%s to a user for administrators, who must use the usual name.", rule, rule[1:])
		}
		if advice := toolAdvice(rule[1:]); advice != "" {
			e.note(Manual, "%s %s", e.text, advice)
		}
		denials = append(denials, rule)
	}
	return denials, nil
}

// toolAdvice says what to do if one of Rondo's tools needs a command that all users are denied; empty if no tool needs the command.
func toolAdvice(command string) string {
	const (
		// The import sends these commands even if no client of the source does.
		ofImport = "dbsize del dump eval exec exists function info multi persist pexpire pexpireat renamenx restore scan select set srem type unlink"
		addUser  = " Add a user with the rules ~* &* +@all for "
	)
	switch {
	case slices.Contains(strings.Fields(ofImport), command):
		return "rondo import can need this command." + addUser + "the import, and delete that user afterwards."
	case command == "sync":
		return "rondo export and backups to a chosen repository need this right." + addUser + "them."
	case command == "acl", command == "cluster":
		return "Some commands of rondo admin need this right: see docs/security.md#log-in-to-the-admin-port." + addUser + "them."
	}
	return ""
}

// defaultUser translates the user default, whose line e may be absent. In Redis that line wins over requirepass.
func (t *translator) defaultUser(tr userTranslator, e *entry) {
	pass := t.last["requirepass"]
	usual, _ := tr.apply(acl.NewUser(acl.DefaultUser, tr.defaults), "on", "~*", "&*", "+@all")
	rules := []string{"on", "~*", "&*", "+@all", "nopass"}
	if pass.value() != "" {
		rules[len(rules)-1] = ">" + pass.value()
	}
	if e != nil {
		rules = e.Args[1:]
	}
	u := tr.translate(e, acl.DefaultUser, rules)
	switch {
	case pass.value() == "":
	case !slices.Contains(u.Passwords, sha256.Sum256([]byte(pass.value()))):
		pass.note(NotNeeded, "Redis ignores it, because the user default has other rules.")
	case len(u.Passwords) > 1 || !t.set(pass, "requirepass", pass.value()): // requirepass would replace the other passwords
		pass.note(Translated, "It became a hash of the user default.")
	}
	if u.Describe() == usual.WithOnlyPassword(t.config.RequirePass).Describe() {
		e.note(Translated, "Rondo's default user is the same.")
		return
	}
	if t.config.RequirePass != "" {
		u.Passwords = nil // the file has the password only once
	}
	t.addUser(e, u)
	if t.config.RequirePass == "" && !u.NoPass {
		e.remark(Translated, "rondo admin needs --password on other machines.")
	}
}

func (t *translator) addUser(e *entry, u *acl.User) {
	user := User{Name: u.Name, Rules: "reset " + u.Describe()}
	setting, _ := conf.Lookup("users")
	if scratch := conf.Default(); Printable(u.Name) != u.Name || setting.Set(&scratch, "["+user.yaml()+"]") != nil {
		e.note(Manual, "The user is left out, because the setting users does not accept its name. Give it a short name of printable characters.")
		return
	}
	t.users = append(t.users, user)
}

// userTranslator holds what applies to all users.
type userTranslator struct {
	defaults acl.Defaults
	denials  []string // rules for the commands that no user may run
}

// translate returns the user that rules make, and gives e its verdict.
func (tr userTranslator) translate(e *entry, name string, rules []string) *acl.User {
	u := acl.NewUser(name, tr.defaults)
	var dropped, refused []string
	keep := func(rule string) bool {
		switch lower := strings.ToLower(rule); {
		case slices.Contains([]string{"sanitize-payload", "skip-sanitize-payload"}, lower): // they change nothing
			return false
		case strings.IndexAny(rule, "+-") == 0 && !isRule(rule): // Rondo lacks the command, so nobody can run it
			dropped = append(dropped, rule)
			return false
		}
		return true
	}
	for _, rule := range slices.Concat(joinSelectors(rules), tr.denials) {
		if strings.HasPrefix(rule, "(") && strings.HasSuffix(rule, ")") {
			inner := slices.DeleteFunc(aclWords(rule[1:len(rule)-1]), func(r string) bool { return !keep(r) })
			rule = "(" + strings.Join(slices.Concat(inner, tr.denials), " ") + ")"
		} else if !keep(rule) {
			continue
		}
		next, ok := tr.apply(u, rule)
		if ok && (Printable(rule) == rule || strings.IndexAny(rule, "<>") == 0) { // YAML takes some control characters for spaces
			u = next
		} else {
			refused = append(refused, shownRule(rule))
		}
	}
	e.note(Translated, "It became an entry of users.")
	if len(dropped) > 0 {
		e.remark(Translated, "Rules for commands that Rondo lacks are left out: %s.", Printable(strings.Join(dropped, " ")))
	}
	if len(refused) > 0 {
		u.Off = true
		e.note(Manual, "The user is turned off, because Rondo does not accept these rules: %s. Check the user's other rules, and then replace off with on.",
			Printable(strings.Join(slices.Compact(refused), ", ")))
	}
	return u
}

// shownRule hides a rule that may be a password, or a part of one.
func shownRule(rule string) string {
	if strings.IndexAny(rule, "~%&") == 0 || strings.HasPrefix(strings.ToLower(rule), "db=") {
		return rule
	}
	if strings.HasPrefix(rule, "(") {
		return "a selector"
	}
	return "a password or an unknown word"
}

func (tr userTranslator) apply(u *acl.User, rules ...string) (*acl.User, bool) {
	var words [][]byte
	for _, r := range rules {
		words = append(words, []byte(r))
	}
	next, bad := u.Modified(words, tr.defaults)
	return next, bad == ""
}

// isRule reports whether Rondo accepts a rule by itself.
func isRule(rule string) bool {
	_, ok := userTranslator{}.apply(acl.NewUser("any", acl.Defaults{}), rule)
	return ok
}

// joinSelectors makes one rule of the words between parentheses.
func joinSelectors(words []string) (rules []string) {
	open := false
	for _, w := range words {
		if open {
			rules[len(rules)-1] += " " + w
		} else {
			rules = append(rules, w)
		}
		open = (open || strings.HasPrefix(w, "(")) && !strings.HasSuffix(w, ")")
	}
	return rules
}
