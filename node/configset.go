package node

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/rondokv/rondo/cluster/catalog"
	"github.com/rondokv/rondo/conf"
	"github.com/rondokv/rondo/node/userlist"
	"github.com/rondokv/rondo/server"
	"github.com/rondokv/rondo/server/acl"
)

// assignment is one setting of a CONFIG SET.
type assignment struct {
	server.ConfigItem // as the client has written it
	row               conf.Setting
}

// Set implements server.ConfigTable.
func (s *settings) Set(changes []server.ConfigItem) error {
	ofNode, ofRing, err := s.divide(changes)
	switch {
	case err != nil:
		return err
	case len(ofNode) == 0:
		return s.setInRing(ofRing)
	}
	s.changing.Lock()
	defer s.changing.Unlock()
	before := s.own()
	next, err := assign(before, ofNode)
	if err != nil {
		return err
	}
	secure := slices.ContainsFunc(ofNode, func(a assignment) bool { return strings.HasPrefix(a.row.Name, "tls.") })
	if secure {
		if err := s.setTLS(next); err != nil {
			return &server.ConfigError{Name: ofNode[0].Name, Reason: err.Error()}
		}
	}
	// A change that some nodes have stored will spread, so the node's own part goes with it.
	var short *catalog.QuorumError
	if err = s.setInRing(ofRing); err == nil || errors.As(err, &short) && short.Stored {
		s.replaceOwn(next, ofNode)
	} else if secure {
		err = errors.Join(err, s.setTLS(before))
	}
	return err
}

// divide checks each change by itself, and sorts it by where its value is kept.
func (s *settings) divide(changes []server.ConfigItem) (ofNode, ofRing []assignment, err error) {
	now := *s.current()
	for _, c := range changes {
		row, ok := conf.Lookup(c.Name)
		switch {
		case !ok:
			return nil, nil, &server.ConfigError{Name: c.Name, Unknown: true, Reason: "there is no such setting"}
		case !row.Runtime && row.Redis != "" && row.RedisText(now) == c.Value:
			continue // the value is the same
		case !row.Runtime:
			return nil, nil, &server.ConfigError{Name: c.Name, Immutable: true, Reason: "it can only be set at start"}
		}
		if err := row.Set(&now, c.Value); err != nil {
			return nil, nil, configError(c.Name, err)
		}
		if row.Ring && !now.KeepsLocal(row.Name) {
			ofRing = append(ofRing, assignment{server.ConfigItem{Name: c.Name, Value: row.Get(now)}, row})
		} else {
			ofNode = append(ofNode, assignment{c, row})
		}
	}
	return ofNode, ofRing, nil
}

// assign returns a node's own settings with changes, and checks that they go together.
func assign(before conf.Config, changes []assignment) (conf.Config, error) {
	next := before
	for _, c := range changes {
		if err := c.row.Set(&next, c.Value); err != nil {
			return next, configError(c.Name, err)
		}
	}
	if err := next.Validate(); err != nil {
		return next, configError(changes[0].Name, err)
	}
	if most := sizesOf(next).MostClients; next.MaxClients > most && next.MaxClients != before.MaxClients {
		return next, &server.ConfigError{Name: "maxclients",
			Reason: fmt.Sprintf("the limit on open files is too low for that many clients: raise it (ulimit -n) and restart the node, or try with %d", most)}
	}
	return next, nil
}

// setInRing stores values for all nodes. A value that this node has only from its file is stored too, since other files may differ.
func (s *settings) setInRing(changes []assignment) error {
	if len(changes) == 0 {
		return nil
	}
	return s.records.ChangeEverywhere(func(seen *catalog.Snapshot) (catalog.Edits, error) {
		edits := catalog.Edits{}
		for _, c := range changes {
			if c.row.Name == acl.PasswordRecord {
				s.putPassword(edits, seen, c.Value)
				continue
			}
			if err := s.checkRingValue(c.row, c.Value); err != nil {
				return nil, &server.ConfigError{Name: c.Name, Reason: err.Error()}
			}
			edits.Put(seen, catalog.Settings, c.row.Name, c.Value)
		}
		return edits, nil
	})
}

// putPassword adds a new requirepass to a change. A tool that writes back the hash from CONFIG GET must not make that the password.
func (s *settings) putPassword(edits catalog.Edits, seen *catalog.Snapshot, password string) {
	if hash := s.logins.defaultUser(seen).ShownPassword(); hash == "" || password != hash {
		acl.PutPassword(edits, seen, password)
		s.rememberPassword(password)
	}
}

// Unset implements server.ConfigTable.
func (s *settings) Unset(names []string) error {
	var rows []conf.Setting
	var ofUsers []string
	for _, name := range names {
		switch row, ok := conf.Lookup(name); {
		case strings.HasPrefix(name, acl.UserRecord):
			ofUsers = append(ofUsers, name)
		case conf.IsRetired(name):
		case !ok || !row.Ring || !row.Runtime:
			return &server.ConfigError{Name: name, Reason: "expected a live ring-wide setting, or user: and the name of a user"}
		case row.Name == acl.PasswordRecord:
			ofUsers = append(ofUsers, row.Name)
		default:
			rows = append(rows, row)
		}
	}
	return s.records.ChangeEverywhere(func(seen *catalog.Snapshot) (catalog.Edits, error) {
		edits := catalog.Edits{}
		for _, name := range ofUsers {
			edits.Delete(seen, catalog.Users, name)
		}
		if slices.ContainsFunc(names, conf.IsRetired) {
			edits.Delete(seen, catalog.Settings, conf.Retired)
		}
		for _, row := range rows {
			if err := s.checkRingValue(row, row.Get(s.own())); err != nil {
				return nil, &server.ConfigError{Name: row.Name, Reason: err.Error()}
			}
			edits.Delete(seen, catalog.Settings, row.Name)
		}
		return edits, nil
	})
}

// checkRingValue refuses a value that is valid, but that the running ring cannot safely change to.
func (s *settings) checkRingValue(row conf.Setting, value string) error {
	now := s.current()
	if db, err := strconv.ParseUint(value, 10, 8); row.Name == "feed.db" && err == nil && int(db) != now.FeedDB {
		if int(db) >= now.Databases {
			return fmt.Errorf("there is no database %d: choose a lower number, or start all nodes with a higher databases.count", db)
		}
		return s.ring.checkFeed(uint8(db))
	}
	if row.Name == "backup.continuous" && value == "yes" && !now.BackupContinuous && now.BackupTo == "" {
		return errors.New("the continuous backup needs a repository: start all nodes with backup.to first")
	}
	if (row.Name == "backup.schedule" || row.Name == "backup.keep") && value != row.Get(*now) && value != conf.Off && now.BackupTo == "" {
		return errors.New("automatic backups and prunes need a repository: start all nodes with backup.to first")
	}
	chooses := row.Name == "feed.prefixes" && value != now.FeedPrefixes || row.Name == "feed.events" && value != now.FeedEvents
	if chooses && now.FeedDB != 0 && !s.ring.reachesAll() {
		return errors.New("the feed's keys and events can change only while all nodes are reachable")
	}
	if row.Name != "keyspaces" || value == now.Keyspaces {
		return nil
	}
	storage, err := conf.CheckKeyspaceChange(now.KeyspaceRules(), conf.Config{Keyspaces: value}.KeyspaceRules())
	switch {
	case err != nil:
		return err
	case storage && !s.ring.reachesAll():
		return errors.New("cache and conflict can be added or removed only while all nodes are reachable")
	}
	return nil
}

// setTLS switches client connections to the certificates of next. As in Redis, certificate and key change with one CONFIG SET.
func (s *settings) setTLS(next conf.Config) error {
	if (s.clientCerts == nil) != (next.TLSCert == "") {
		return errors.New("TLS is turned on and off at start only")
	}
	if s.clientCerts == nil {
		return nil
	}
	return s.clientCerts.use(clientFiles(next))
}

// configError says in one line which value was expected. name is the setting to report if err does not name one.
func configError(name string, err error) error {
	var e *conf.Error
	if !errors.As(err, &e) {
		return &server.ConfigError{Name: name, Reason: err.Error()}
	}
	if row, ok := conf.Lookup(name); !ok || row.Name != e.Setting {
		name = e.Setting
	}
	return &server.ConfigError{Name: name, Reason: "expected " + e.Expected}
}

// configValue is a value of the node's configuration that a command can override: a ring-wide setting, or one part of a user.
type configValue struct {
	record string // the name of the record that overrides it
	text   string
	// implied means that the configuration does not name the value. Then a difference from the last start is no edit: a node that has
	// lost its file must not reset the cluster.
	implied bool

	row     conf.Setting // of a setting
	user    *acl.User    // nil for a setting
	part    userlist.Part
	removed bool // the part is entryPart, and the entry is gone
}

const (
	entryPart = "entry"
	// requirePassKey is the key of the default user's passwords among the configValues.
	requirePassKey = acl.PasswordRecord + " " + userlist.Passwords
)

// configValues returns the values of a configuration, by the name of their record and part. These keys and the texts are fingerprinted
// on the disk, so a release that changes their form must rename configState.
func configValues(cfg conf.Config, given func(setting string) bool) (map[string]configValue, error) {
	values := map[string]configValue{}
	for _, row := range conf.Settings() {
		if row.Ring && row.Runtime && row.Name != acl.PasswordRecord && given(row.Name) && !cfg.KeepsLocal(row.Name) {
			values[row.Name] = configValue{record: row.Name, text: row.Get(cfg), row: row}
		}
	}
	listed, err := usersOf(cfg)
	if err != nil {
		return nil, err
	}
	cfg.ACLPubSubDefault = conf.ResetChannels // a change of this setting is no edit of a user
	neutral, err := usersOf(cfg)
	if err != nil {
		return nil, err
	}
	texts := acl.Configure(neutral, "").Users
	listsDefault := slices.ContainsFunc(listed, func(u acl.User) bool { return u.Name == acl.DefaultUser })
	for _, u := range acl.Configure(listed, cfg.RequirePass).Users {
		for _, part := range userlist.Parts() {
			v := configValue{record: acl.UserRecord + u.Name, text: part.Text(texts[u.Name]), user: u, part: part}
			if u.Name == acl.DefaultUser && part.Name == userlist.Passwords {
				v.record, v.implied = acl.PasswordRecord, u.NoPass
				v.text = part.Text(withPassword(texts[u.Name], cfg.RequirePass))
			} else if u.Name == acl.DefaultUser {
				v.implied = !listsDefault
			}
			values[v.key()] = v
		}
	}
	return values, nil
}

// withPassword returns a user with one more password, unless that is empty. The fingerprint of requirepass also covers the hashes that
// it replaces.
func withPassword(u *acl.User, password string) *acl.User {
	if password != "" {
		u, _ = u.Modified([][]byte{[]byte(">" + password)}, acl.Defaults{}) // every password is a valid rule
	}
	return u
}

// userOfPasswordsKey returns the name of a user other than the default user, if a key of configValues is that of its passwords.
func userOfPasswordsKey(key string) (name string, ok bool) {
	record, ofPasswords := strings.CutSuffix(key, " "+userlist.Passwords)
	name, ofUser := strings.CutPrefix(record, acl.UserRecord)
	return name, ofUser && ofPasswords
}

// entryOf returns the value that says whether a user has an entry. listed is nil if it has none. Only a command that changes the
// passwords overtakes a removal.
func entryOf(name string, listed *acl.User) configValue {
	part := userlist.Part{Name: entryPart, Text: userlist.Parts()[0].Text, Copy: func(_, _ *acl.User) {}}
	return configValue{
		record: acl.UserRecord + name, text: strconv.FormatBool(listed != nil), user: cmp.Or(listed, &acl.User{Name: name}), part: part, removed: listed == nil,
	}
}

// key returns the key of a part of a user among the configValues.
func (v configValue) key() string { return v.record + " " + v.part.Name }

// listKey returns the key of a part of a user in the cluster's list.
func (v configValue) listKey() userlist.Key {
	if v.part.Name == entryPart {
		return userlist.KeyOf(v.user.Name, userlist.Passwords)
	}
	return userlist.KeyOf(v.user.Name, v.part.Name)
}

// override returns what commands have made of the value, and whether they have touched its record.
func (v configValue) override(seen *catalog.Snapshot) (text string, found bool) {
	if v.user == nil {
		return seen.Get(catalog.Settings, v.record)
	}
	u, found := acl.Recorded(seen, v.record)
	if u == nil {
		return "deleted", found
	}
	return v.part.Text(u), true
}

// putUserParts adds edited parts of one user's record to a change. Only new passwords bring a deleted user back.
func putUserParts(edits catalog.Edits, seen *catalog.Snapshot, parts []configValue) {
	record, configured := parts[0].record, parts[0].user
	switch u, _ := acl.Recorded(seen, record); {
	case parts[0].removed:
		acl.PutDeletion(edits, seen, record)
	case u != nil:
		for _, v := range parts {
			v.part.Copy(u, configured)
		}
		acl.PutUser(edits, seen, record, *u)
	case slices.ContainsFunc(parts, func(v configValue) bool { return v.part.Name == userlist.Passwords }):
		acl.PutUser(edits, seen, record, *configured)
	}
}
