package conf

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
)

// The variables of rondo admin. A node ignores them.
const (
	AddrEnv   = envPrefix + "ADDR"
	CACertEnv = envPrefix + "CACERT"
)

// targetPasswordEnv belongs to the commands that write to another server. Some of them also read the settings.
const targetPasswordEnv = envPrefix + "TO_PASSWORD"

// Ignored is a RONDO_ variable that names no setting.
type Ignored struct {
	Variable string
	Meant    string // the variable that may have been meant; empty: none is close
}

// stray is an unknown RONDO_ variable with its text, before it is decided whether to ignore it.
type stray struct {
	Ignored
	text string
}

// readEnv reads the values of settings from env. Container images and their users have other variables that begin with RONDO_,
// such as RONDO_VERSION; those are strays.
func readEnv(env []string) (values map[string]given, strays []stray) {
	values = map[string]given{}
	names := map[string]string{Setting{Name: Retired}.Env(): Retired} // variable -> setting
	known := []string{strings.TrimPrefix(fileEnv, envPrefix)}
	for _, s := range Settings() {
		names[s.Env()] = s.Name
		known = append(known, strings.TrimPrefix(s.Env(), envPrefix))
	}
	for _, kv := range env {
		variable, text, _ := strings.Cut(kv, "=")
		if !strings.HasPrefix(variable, envPrefix) || slices.Contains([]string{fileEnv, AddrEnv, CACertEnv, targetPasswordEnv}, variable) {
			continue
		}
		if name, ok := names[variable]; ok {
			values[name] = given{text, variable}
		} else if !isServiceLink(variable, text) {
			s := stray{Ignored{Variable: variable}, text}
			if meant := Closest(strings.ToUpper(strings.TrimPrefix(variable, envPrefix)), known); meant != "" {
				s.Meant = envPrefix + meant
			}
			strays = append(strays, s)
		}
	}
	return values, strays
}

// skipForeignName drops a RONDO_NAME that is no name of a node. Deployments have used that variable before it became a setting.
func (l *Loaded) skipForeignName(fromEnv map[string]given) {
	row, _ := byName("name")
	err := row.Set(new(Config), fromEnv[row.Name].text)
	if err != nil {
		delete(fromEnv, row.Name)
		l.Skipped = append(l.Skipped, fmt.Errorf("%s: %w", row.Env(), err))
	}
}

// isServiceLink recognises the variables that Kubernetes puts into every
// container of a namespace that has a Service called rondo or rondo-something.
// Nobody wrote them, so they are no mistake.
func isServiceLink(variable, text string) bool {
	name := regexp.MustCompile(`^RONDO_(.+_)?(SERVICE_HOST|SERVICE_PORT(_.+)?|PORT_[0-9]+_(TCP|UDP|SCTP)(_(PROTO|PORT|ADDR))?)$`)
	port := regexp.MustCompile(`^RONDO_(.+_)?PORT=(tcp|udp|sctp)://`)
	return name.MatchString(variable) || port.MatchString(variable+"="+text)
}

// strays refuses the variables that may have been meant to protect the node: if they were ignored, the node would be open
// although its operator thinks that it is not. It ignores the others, and remembers them.
func (l *Loaded) strays(all []stray) (errs []error) {
	for _, s := range all {
		if protects := s.protects(l); protects != "" {
			errs = append(errs, &Error{
				Setting: s.Variable, Source: "environment", Unknown: true, Meant: protects,
				Expected: "a name listed in docs/configuration.md: ignoring it might leave the node less protected than somebody thinks",
			})
			continue
		}
		l.Ignored = append(l.Ignored, s.Ignored)
	}
	return errs
}

var (
	passwordName = regexp.MustCompile(`(^|_)(PASS|PASSWORD|PASSWD|PASSPHRASE|AUTH|SECRET)(_|$)`)
	configName   = regexp.MustCompile(`\.(ya?ml|conf)$`)
)

// protects returns the setting that s may have been meant to be, if that setting keeps strangers out or the way back open, and has no
// value from elsewhere. A configuration file may hold a password.
func (s stray) protects(l *Loaded) string {
	if l.File == "" && configName.MatchString(s.text) {
		return fileEnv
	}
	for _, row := range Settings() {
		meant := row.Env() == s.Meant || row.Name == "requirepass" && passwordName.MatchString(s.Variable)
		guards := row.Secret || strings.HasPrefix(row.Name, "tls.") || strings.HasPrefix(row.Name, "peer-tls") ||
			row.Name == "backup.public-keys" || row.Name == "upgrade.finish"
		if !meant || !guards || l.Source(row.Name) != "default" {
			continue
		}
		// A text that the setting would not take, or that says what holds anyway, was meant for something else.
		if c := Default(); row.Set(&c, s.text) == nil && c != Default() {
			return row.Env()
		}
	}
	return ""
}
