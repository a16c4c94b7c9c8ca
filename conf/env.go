package conf

import (
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/hbollon/go-edlib"
)

// The variables of rondo admin. A node ignores them.
const (
	AddrEnv   = envPrefix + "ADDR"
	CACertEnv = envPrefix + "CACERT"
)

// targetPasswordEnv belongs to the commands that write to another server. Some of them also read the settings.
const targetPasswordEnv = envPrefix + "TO_PASSWORD"

// stray is a RONDO_ variable that names no setting. Images and applications have such variables, for example RONDO_VERSION and RONDO_URL.
type stray struct{ variable, text string }

// readEnv reads the values of settings from env, and collects the strays.
func readEnv(env []string) (values map[string]given, strays []stray) {
	values = map[string]given{}
	names := map[string]string{Setting{Name: Retired}.Env(): Retired} // variable -> setting
	for _, s := range Settings() {
		names[s.Env()] = s.Name
	}
	for _, kv := range env {
		variable, text, _ := strings.Cut(kv, "=")
		ofTools := slices.Contains([]string{fileEnv, AddrEnv, CACertEnv, targetPasswordEnv}, variable)
		if !strings.HasPrefix(envSpelling(variable), envPrefix) || ofTools || serviceLink.MatchString(kv) {
			continue
		}
		if name, ok := names[variable]; ok {
			values[name] = given{text, variable}
		} else {
			strays = append(strays, stray{variable, text})
		}
	}
	return values, strays
}

// envSpelling writes a name as variables are written.
func envSpelling(name string) string {
	return strings.ReplaceAll(strings.ReplaceAll(strings.ToUpper(name), "-", "_"), ".", "_")
}

// serviceLink matches the variables, with their values, that Kubernetes and Docker's links put into a container for a service called rondo
// or rondo-something. Nobody wrote them, so they are no mistake.
var serviceLink = regexp.MustCompile(`^RONDO_(\w+_)?(` +
	`SERVICE_HOST=|SERVICE_PORT(_\w+)?=|PORT=(tcp|udp|sctp)://|PORT_[0-9]+_(TCP|UDP|SCTP)(_\w+)?=|` +
	`NAME=/[^/]+/rondo|ENV_[^=]+=)`)

// skipForeignName drops a RONDO_NAME that is no name of a node. Deployments have used that variable before it became a setting.
func (l *Loaded) skipForeignName(fromEnv map[string]given) {
	row, _ := byName("name")
	err := row.Set(new(Config), fromEnv[row.Name].text)
	if err != nil {
		delete(fromEnv, row.Name)
		l.Skipped = append(l.Skipped, fmt.Errorf("%s: %w", row.Env(), err))
	}
}

// strays refuses the variables that were probably meant as settings, because the node would run without a value that its operator counts
// on. It ignores the other variables, and remembers them.
func (l *Loaded) strays(all []stray) (errs []error) {
	for _, s := range all {
		if meant := s.meant(l); meant != "" {
			errs = append(errs, &Error{Setting: s.variable, Source: "environment", Unknown: true, Meant: meant})
		} else {
			l.Ignored = append(l.Ignored, s.variable)
		}
	}
	return errs
}

var (
	passwordName = regexp.MustCompile(`(^|_)(PASS|PASSWORD|PASSWD|PASSPHRASE|AUTH|SECRET)(_|$)`)
	configName   = regexp.MustCompile(`\.(ya?ml|conf)$`)
	userName     = regexp.MustCompile(`^[\w.@-]*$`)
)

// meant returns the variable that s was probably meant to be, or "".
func (s stray) meant(l *Loaded) string {
	name := strings.TrimPrefix(envSpelling(s.variable), envPrefix)
	if name == "USER" && userName.MatchString(s.text) { // the account of an image or an application, and not the list of the setting users
		return ""
	}
	if name == "DATABASE" { // the database that an application selects
		return ""
	}
	if setting, ok := otherName(name); ok {
		return Setting{Name: setting}.Env()
	}
	if near := nearestSettings(name); len(near) > 0 {
		// A first word fits several settings, so the value decides. A text or a path takes any value.
		i := slices.IndexFunc(near, func(row Setting) bool {
			return row.Kind != KindText && row.Kind != KindPath && row.Set(new(Config), s.text) == nil
		})
		return near[max(i, 0)].Env()
	}
	// A password and a file have many usual names. These may belong to an application, if the node has its own password and file.
	switch {
	case l.File == "" && configName.MatchString(s.text):
		return fileEnv
	case !IsGiven(l.Source("requirepass")) && s.text != "" && passwordName.MatchString(name):
		return Setting{Name: "requirepass"}.Env()
	}
	return ""
}

// otherName returns the setting for a name that Redis or other servers use, and that is too far from the setting's own name for a typo.
func otherName(name string) (setting string, ok bool) {
	setting, ok = map[string]string{
		"APPENDONLY": "durability", "BIND": "listen", "DATADIR": "dir", "MAXMEM": "maxmemory", "REQUIREPASSWORD": "requirepass",
	}[strings.ReplaceAll(name, "_", "")]
	return setting, ok
}

// nearestSettings returns the settings that a variable's name, without its prefix, misses by the fewest mistakes.
func nearestSettings(name string) (near []Setting) {
	// Stricter than Closest, which only words an error: RONDO_NODES does not mean cores, and RONDO_DB does not mean dc.
	fewest := min((len(name)+1)/4, 3)
	for _, row := range slices.Concat(Settings(), []Setting{{Name: fileFlag, codec: codec{Kind: KindPath}}}) {
		n := mistakes(name, envSpelling(row.Name))
		if row.Redis != "" {
			n = min(n, mistakes(name, envSpelling(row.Redis)))
		}
		switch {
		case n < fewest:
			near, fewest = []Setting{row}, n
		case n == fewest:
			near = append(near, row)
		}
	}
	return near
}

// mistakes counts the edits between two names of variables. It is at most one mistake to leave out words after the first word, or to
// append FILE or PATH, as other images allow.
func mistakes(name, known string) int {
	edits := edlib.OSADamerauLevenshteinDistance(name, known)
	words, all := strings.Split(name, "_"), strings.Split(known, "_")
	shortened := words[0] == all[0] && !slices.ContainsFunc(words, func(word string) bool { return !slices.Contains(all, word) })
	if shortened || name == known+"_FILE" || name == known+"_PATH" {
		return min(edits, 1, len(name)/3) // the first word of as-cache is too short for any typo
	}
	return edits
}
