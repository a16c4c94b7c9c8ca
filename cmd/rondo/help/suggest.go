package help

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/rondokv/rondo/conf"
)

// UnknownCommand returns the error for words that name no subcommand of cmd. It suggests commands from any level.
func UnknownCommand(cmd *cobra.Command, words []string) error {
	text := fmt.Sprintf("unknown command %q for %q", words[0], cmd.CommandPath())
	var names []string
	for _, meant := range suggestions(cmd, strings.ToLower(words[0])) {
		name := meant.Name()
		if meant.Parent() != cmd {
			below, _, _ := meant.Find(words[1:]) // it returns the deepest command that it has found
			name = below.CommandPath()
		}
		names = append(names, strconv.Quote(name))
	}
	if len(names) == 0 {
		return fmt.Errorf("%s (see %s --help)", text, cmd.CommandPath())
	}
	return errors.New(text + "; did you mean " + strings.Join(names, " or ") + "?")
}

// suggestions prefers a word at the wrong level to a misspelt word, and then the commands nearest to cmd.
func suggestions(cmd *cobra.Command, word string) []*cobra.Command {
	scopes := [][]*cobra.Command{subcommands(cmd)}
	for c := cmd; c != nil; c = c.Parent() {
		scopes = append(scopes, descendants(c))
	}
	for _, scope := range scopes {
		if found := named(scope, word); len(found) > 0 {
			return found
		}
	}
	for i, scope := range scopes {
		var names []string
		for _, c := range scope {
			// Among all commands, some name resembles any short word: stop is not top.
			if i == 0 || len(word) > 3 && word[0] == c.Name()[0] {
				names = append(names, c.Name())
			}
		}
		if name := similar(word, names); name != "" {
			return named(scope, name)
		}
	}
	return nil
}

func descendants(cmd *cobra.Command) []*cobra.Command {
	all := subcommands(cmd)
	for _, sub := range subcommands(cmd) {
		all = append(all, descendants(sub)...)
	}
	return all
}

func named(commands []*cobra.Command, name string) []*cobra.Command {
	return slices.DeleteFunc(slices.Clone(commands), func(c *cobra.Command) bool { return c.Name() != name && !slices.Contains(c.SuggestFor, name) })
}

// SimilarFlag returns the name of the flag of cmd that an unknown name may stand for, or "".
func SimilarFlag(cmd *cobra.Command, unknown string) string {
	var names []string
	cmd.Flags().VisitAll(func(f *pflag.Flag) {
		if !f.Hidden {
			names = append(names, f.Name)
		}
	})
	return similar(strings.ToLower(unknown), names)
}

// similar returns the name that word misspells or abbreviates, or "".
func similar(word string, names []string) string {
	if name := conf.Closest(word, names); name != "" {
		return name
	}
	for _, name := range names {
		if len(word) > 1 && strings.HasPrefix(name, word) {
			return name
		}
	}
	return ""
}
