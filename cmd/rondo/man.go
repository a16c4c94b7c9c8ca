package main

import (
	"cmp"
	"fmt"
	"os"
	"regexp"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/cobra/doc"
	"github.com/spf13/pflag"

	"github.com/rondokv/rondo/cmd/rondo/help"
)

// newMan makes the command that writes the man pages of the packages.
func newMan() *cobra.Command {
	return &cobra.Command{
		Use:    "man <directory>",
		Short:  "Write a man page for each command",
		Hidden: true,
		Args:   cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			if err := os.MkdirAll(args[0], 0o755); err != nil {
				return err
			}
			prepareForMan(cmd.Root())
			return doc.GenManTree(cmd.Root(), &doc.GenManHeader{Source: "Rondo " + version(), Manual: "Rondo Manual"}, args[0])
		},
	}
}

// prepareForMan turns the texts of cmd and of all commands below it into Markdown, which package doc expects. Otherwise a page would
// lose each <argument>, and the layout of its tables.
func prepareForMan(cmd *cobra.Command) {
	markup, indented := regexp.MustCompile("[\\\\`*_<>\\[\\]&~]"), regexp.MustCompile(`(?m)(^[ \t].*\n?)+|.+`)
	escape := func(text string) string { return markup.ReplaceAllString(text, `\$0`) }
	cmd.DisableAutoGenTag = true
	cmd.Long = indented.ReplaceAllStringFunc(cmp.Or(cmd.Long, cmd.Short), func(lines string) string {
		if lines[0] == ' ' || lines[0] == '\t' {
			return "\n```\n" + strings.TrimSuffix(lines, "\n") + "\n```\n"
		}
		return escape(lines)
	})
	cmd.Use, cmd.Short = escape(cmd.Use), escape(cmd.Short)
	cmd.LocalFlags().VisitAll(func(f *pflag.Flag) {
		// Package doc prints the default after the flag's name, so --insecure[=no] would read as the value of the bare flag.
		value, _ := pflag.UnquoteUsage(f)
		f.Usage, f.DefValue = escape(help.FlagText(f)), escape(cmp.Or(strings.TrimSuffix(value, "Array"), "true|false"))
	})
	for _, sub := range cmd.Commands() {
		if sub.IsAvailableCommand() {
			cmd.Long += fmt.Sprintf("\n\n**%s**\n: %s", sub.Name(), escape(sub.Short))
		}
		prepareForMan(sub)
	}
}
