package main

import (
	"os"
	"regexp"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/cobra/doc"
	"github.com/spf13/pflag"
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
	cmd.Use, cmd.Short = escape(cmd.Use), escape(cmd.Short)
	cmd.Long = indented.ReplaceAllStringFunc(cmd.Long, func(lines string) string {
		if lines[0] == ' ' || lines[0] == '\t' {
			return "\n```\n" + strings.TrimSuffix(lines, "\n") + "\n```\n"
		}
		return escape(lines)
	})
	cmd.LocalFlags().VisitAll(func(f *pflag.Flag) {
		_, usage := pflag.UnquoteUsage(f)
		f.Usage, f.DefValue = escape(usage), escape(f.DefValue)
	})
	for _, sub := range cmd.Commands() {
		prepareForMan(sub)
	}
}
