package main

import (
	"errors"
	"strings"

	"github.com/spf13/cobra"

	"github.com/rondokv/rondo/migrate/selection"
)

// bindSelection adds the flags that select keys and databases.
func bindSelection(cmd *cobra.Command, s *selection.Selection) {
	flags := cmd.Flags()
	flags.Func("prefix", "only the keys that begin with this `text`; can be repeated", addPrefixTo(&s.Prefixes))
	flags.Func("exclude-prefix", "leave out the keys that begin with this `text`; can be repeated", addPrefixTo(&s.Excluded))
	flags.Func("db", "only the database with this `number`; 0:3 also renumbers database 0 to 3; can be repeated", func(list string) (err error) {
		for text := range strings.SplitSeq(list, ",") {
			err = errors.Join(err, s.AddDatabase(text))
		}
		return err
	})
}

// addPrefixTo refuses the two mistakes that would silently select other keys: an unset shell variable, and a pattern.
func addPrefixTo(prefixes *[]string) func(string) error {
	return func(prefix string) error {
		switch {
		case prefix == "":
			return errors.New("the prefix is empty")
		case strings.HasSuffix(prefix, "*"):
			return errors.New("a prefix is not a pattern: remove the *")
		}
		*prefixes = append(*prefixes, prefix)
		return nil
	}
}
