package main

import (
	"slices"
	"strings"
	"testing"
	"unicode/utf8"

	"github.com/spf13/cobra"

	"github.com/rondokv/rondo/cmd/rondo/cli"
	"github.com/rondokv/rondo/conf"
)

// eachCommand calls visit with every command below cmd that the help shows, and with the words that run it.
func eachCommand(cmd *cobra.Command, visit func(cmd *cobra.Command, words []string)) {
	visit(cmd, strings.Fields(cmd.CommandPath())[1:])
	for _, sub := range cmd.Commands() {
		if sub.IsAvailableCommand() {
			eachCommand(sub, visit)
		}
	}
}

func TestHelpFitsATerminal(t *testing.T) {
	eachCommand(newRoot(cli.Process{}), func(cmd *cobra.Command, words []string) {
		code, out, _ := command(t, nil, append(words, "--help")...)
		if code != 0 || !strings.Contains(out, "Usage:\n  "+cmd.CommandPath()) {
			t.Errorf("%s: exit status %d:\n%s", words, code, out)
		}
		for line := range strings.SplitSeq(out, "\n") {
			if utf8.RuneCountInString(line) > 80 || strings.Contains(line, "](") {
				t.Errorf("%s: too long, or Markdown: %s", words, line)
			}
		}
	})
}

func TestServerHelpGroupsEverySetting(t *testing.T) {
	_, out, _ := command(t, nil, "server", "--help")
	for _, s := range conf.Settings() {
		_, group, _ := strings.Cut(out, "\n"+s.Group+":")
		group, _, _ = strings.Cut(group, "\n\n")
		if !strings.Contains(group, "\n  --"+s.Name) {
			t.Errorf("--%s is not under %q", s.Name, s.Group)
		}
	}
}

// Only a harmless command is suggested. A new command of rondo admin counts as a change, unless it is listed as harmless.
func TestOnlyHarmlessCommandsAreSuggested(t *testing.T) {
	harmless := []string{"node list", "node id", "ring status", "ring wait", "top", "usage", "advise", "repair", "audit", "scrub", "backup"}
	eachCommand(newRoot(cli.Process{}), func(cmd *cobra.Command, words []string) {
		if len(words) == 0 {
			return
		}
		name := cmd.Name()
		path, admin := strings.CutPrefix(strings.Join(words, " "), "admin ")
		changes := slices.Contains([]string{"import", "backup prune", "backup restore-keys", "tier erase"}, path)
		if admin && !cmd.HasSubCommands() {
			changes = !slices.Contains(harmless, path)
		}
		words[len(words)-1] = name[1:2] + name[:1] + name[2:]
		if code, _, errs := command(t, nil, words...); code != 1 || strings.Contains(errs, `did you mean "`+name+`"?`) == changes {
			t.Errorf("%s: exit status %d: %s", words, code, errs)
		}
		if !changes {
			return
		}
		for _, line := range [][]string{{name + "x"}, {"admin", name + "x"}, {"config", name}} {
			if _, _, errs := command(t, nil, line...); strings.Contains(errs, cmd.CommandPath()+`"`) {
				t.Errorf("%s: %s", line, errs)
			}
		}
	})
}

func TestMistakes(t *testing.T) {
	for line, want := range map[string]string{
		"admin status":                        `did you mean "rondo admin ring status"?`,
		"admin bakup --to /mnt":               `did you mean "backup"?`,
		"ring status --watch":                 `did you mean "rondo admin ring status"?`,
		"bench compare --rounds 1":            "the program rondo-bench",
		"scrbu":                               `did you mean "rondo admin scrub"?`,
		"backup restore":                      `did you mean "rondo restore"? (see rondo admin --help)`,
		"admin compact":                       `for "rondo admin" (see rondo admin --help)`,
		"admin commit":                        `for "rondo admin" (see rondo admin ring --help)`,
		"ring commit":                         `for "rondo" (see rondo admin ring --help)`,
		"server -p 7000":                      "Use --listen",
		"server --password x":                 "Use --requirepass",
		"start":                               `did you mean "server"?`,
		"stop":                                "(see rondo --help)",
		"status --wacth":                      `did you mean "--watch"?`,
		"status -json":                        `did you mean "--json"?`,
		"status -p 7001":                      "--addr HOST:PORT",
		"status db1:7001":                     "--addr HOST:PORT",
		"admin node replace db1":              "usage: rondo admin node replace <old> <new>",
		"server --port 7000":                  "Use --listen",
		"server --cluster-enabled no":         "--cluster.commands=false",
		"server --bind=::1":                   "Use --listen",
		"server --appendonly yes":             "--durability",
		"server --appendfsync always":         "Use --durability",
		"server --slaveof db1 6379":           "run a cluster",
		"server --io-threads 4":               "Remove it",
		"server --cluster-name shop":          `did you mean "--cluster.name"?`,
		"server --protected-mode no":          "--protected-mode=no",
		"server redis.conf":                   "rondo config import redis.conf > rondo.yml",
		"redis.conf --port 7000":              "rondo config import redis.conf > rondo.yml",
		"--port 7000":                         "use rondo server. Use --listen",
		"config check rondo.yml":              "rondo config check --config rondo.yml",
		"server --config testdata/redis.conf": "rondo config import testdata/redis.conf",
	} {
		if code, out, errs := command(t, nil, strings.Fields(line)...); code != 1 || out != "" || !strings.Contains(errs, want) {
			t.Errorf("rondo %s: exit status %d, want 1 and %q:\n%s%s", line, code, want, out, errs)
		}
	}
}
