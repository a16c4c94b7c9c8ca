package conf

import (
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/pflag"
)

// Retired is the name of a setting that earlier releases had. Files and catalogs may still have it.
const Retired = "plain-transactions"

// RetiredAdvice says what to use in place of the setting Retired.
const RetiredAdvice = "For cheaper writes, set multi-by-slot to yes and pipeline-order to normal, or use a lower level such as consistency.write ONE"

// IsRetired reports whether a name is Retired, in any case.
func IsRetired(name string) bool { return strings.EqualFold(name, Retired) }

// RetiredError is the advice for one place that names the setting Retired.
type RetiredError struct {
	Source string // "--plain-transactions", "RONDO_PLAIN_TRANSACTIONS", "rondo.yaml:3"; may be empty
	Value  string
}

func (e *RetiredError) Error() string {
	text := fmt.Sprintf("the setting %s is gone: remove it. %s", Retired, RetiredAdvice)
	if e.Source == "" {
		return text
	}
	return e.Source + ": " + text
}

// Harmless reports whether the value turns the setting off, so that a node may start with it. With any other value, the operator counts on
// cheaper writes than the node would run, and has to choose another way first.
func (e *RetiredError) Harmless() bool {
	on, valid := parseBoolean(e.Value)
	return valid && !on
}

// bindRetired adds a hidden flag, so that Load can give the advice.
func bindRetired(flags *pflag.FlagSet) {
	f := flags.VarPF(&flagText{kind: "yes|no"}, Retired, "", "")
	f.NoOptDefVal, f.Hidden = "yes", true
}

// findRetired returns the places that name the setting Retired.
func findRetired(flags *pflag.FlagSet, fromEnv, fromFile map[string]given, localSettings given) (found []*RetiredError) {
	if flags != nil && flags.Changed(Retired) {
		found = append(found, &RetiredError{Source: "--" + Retired, Value: flags.Lookup(Retired).Value.String()})
	}
	for _, layer := range []map[string]given{fromEnv, fromFile} {
		if g, named := layer[Retired]; named {
			found = append(found, &RetiredError{Source: g.source, Value: g.text})
		}
	}
	if slices.ContainsFunc(listWords(localSettings.text), IsRetired) {
		found = append(found, &RetiredError{Source: localSettings.source, Value: "no"}) // the list does not turn the setting on
	}
	return found
}
