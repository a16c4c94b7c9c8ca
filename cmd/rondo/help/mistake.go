package help

import (
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/rondokv/rondo/conf"
	"github.com/rondokv/rondo/migrate/redisconf"
)

// Install gives a program the help texts and the explanations of this package. Call it after all commands have been added to root.
func Install(root *cobra.Command) {
	root.SilenceUsage = true  // an error is one line, not a screen
	root.SilenceErrors = true // the caller prints it
	root.CompletionOptions.HiddenDefaultCmd = true
	root.SetFlagErrorFunc(flagError)
	root.SetHelpFunc(Print)
	explainArguments(root)
}

// KnownCommand refuses arguments of a command that has subcommands.
func KnownCommand(cmd *cobra.Command, args []string) error {
	if len(args) == 0 {
		return nil
	}
	if advice := fileAdvice("rondo server", args[0]); advice != "" && isRondo(cmd) {
		return errors.New(advice)
	}
	if args[0] == "bench" && isRondo(cmd) {
		return errors.New("the benchmarks are now the program rondo-bench. Build it in Rondo's source with: make bin/rondo-bench")
	}
	return unknownCommand(cmd, args)
}

func isRondo(cmd *cobra.Command) bool { return cmd.CommandPath() == "rondo" }

// explainArguments makes cmd and all commands below it say what to type after a wrong argument.
func explainArguments(cmd *cobra.Command) {
	for _, sub := range cmd.Commands() {
		explainArguments(sub)
	}
	check := cmd.Args
	if check == nil {
		return
	}
	cmd.Args = func(cmd *cobra.Command, args []string) error {
		switch err := check(cmd, args); {
		case err == nil:
			return nil
		case len(args) > 0 && cmd.HasSubCommands():
			return KnownCommand(cmd, args)
		case len(args) > 0 && check(cmd, nil) == nil && check(cmd, args[:1]) != nil:
			return fmt.Errorf("%s takes no argument, but got %q. %s", cmd.CommandPath(), args[0], argumentAdvice(cmd, args[0]))
		default:
			return fmt.Errorf("%w (usage: %s)", err, cmd.UseLine())
		}
	}
}

// argumentAdvice names the flag that an unexpected argument may belong to.
func argumentAdvice(cmd *cobra.Command, arg string) string {
	if advice := fileAdvice(cmd.CommandPath(), arg); advice != "" && cmd.Flags().Lookup("config") != nil {
		return advice
	}
	if strings.ContainsAny(arg, ".:") && cmd.Flags().Lookup("addr") != nil {
		return addrAdvice
	}
	var switches []string
	cmd.Flags().Visit(func(f *pflag.Flag) {
		if f.NoOptDefVal == "yes" && f.Value.String() == "yes" && slices.Contains([]string{"yes", "no", "true", "false"}, arg) {
			switches = append(switches, "--"+f.Name+"="+arg)
		}
	})
	if len(switches) > 0 {
		return "This value needs an equals sign: " + strings.Join(switches, " or ")
	}
	return "See " + cmd.CommandPath() + " --help"
}

const addrAdvice = "Name the node with --addr HOST:PORT"

// fileAdvice is for a configuration file that was given as redis-server takes it. It returns "" for any other argument.
func fileAdvice(command, arg string) string {
	switch filepath.Ext(arg) {
	case ".conf":
		return "Rondo reads YAML, so translate a redis.conf first:\n  rondo config import " + ShellWord(arg) + " > rondo.yml\n  " + command + " --config rondo.yml"
	case ".yml", ".yaml":
		return "Give the file with a flag: " + command + " --config " + ShellWord(arg)
	}
	return ""
}

// flagError explains a flag that cannot be parsed.
func flagError(cmd *cobra.Command, err error) error {
	var unknown *pflag.NotExistError
	if !errors.As(err, &unknown) {
		return fmt.Errorf("%w (see %s --help)", err, cmd.CommandPath())
	}
	if words := cmd.Flags().Args(); len(words) > 0 && cmd.HasSubCommands() { // the flag belongs to a misspelt command
		return KnownCommand(cmd, words)
	}
	name := unknown.GetSpecifiedName()
	if letters := unknown.GetSpecifiedShortnames(); letters != "" { // -p, or a long flag with one dash
		name, _, _ = strings.Cut(letters, "=")
	}
	_, isSetting := conf.Lookup(name)
	takesSettings := cmd.Flags().Lookup("durability") != nil && cmd.Flags().Lookup("config") != nil
	switch advice, meant := redisconf.FlagAdvice(name), similarFlag(cmd, name); {
	case advice != "" && takesSettings:
		return fmt.Errorf("--%s is a flag of redis-server. %s\nTo translate a whole redis.conf: rondo config import redis.conf", name, advice)
	case (advice != "" || isSetting) && isRondo(cmd):
		return fmt.Errorf("%w. %s", err, strings.TrimSpace("To run a node, use rondo server. "+advice))
	case slices.Contains([]string{"p", "port", "host", "u", "url"}, name) && cmd.Flags().Lookup("addr") != nil:
		return fmt.Errorf("%w. %s", err, addrAdvice)
	case takesSettings && (name == "p" || name == "host"):
		return fmt.Errorf("%w. %s", err, redisconf.FlagAdvice("port"))
	case takesSettings && name == "password":
		return fmt.Errorf("%w. Use --requirepass", err)
	case meant != "":
		return fmt.Errorf("%w; did you mean %q?", err, "--"+meant)
	case takesSettings && unknown.GetSpecifiedShortnames() == "":
		return conf.FlagError(err) // it also knows misspelt names of Redis
	}
	return fmt.Errorf("%w (see %s --help)", err, cmd.CommandPath())
}

// PrintAndFail runs a command group that was called without a subcommand.
func PrintAndFail(cmd *cobra.Command, _ []string) error {
	if err := cmd.Help(); err != nil {
		return err
	}
	return errHelp
}

// errHelp makes a command without a subcommand fail after it has printed its help.
var errHelp = errors.New("a command is missing; see above")

// ShellWord quotes text for a shell, where that is necessary.
func ShellWord(text string) string {
	const safe = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_-./:@,+="
	if text != "" && strings.Trim(text, safe) == "" {
		return text
	}
	return "'" + strings.ReplaceAll(text, "'", `'\''`) + "'"
}

// neverSuggestKey is the annotation of a command that changes a cluster or deletes data.
const neverSuggestKey = "help-never-suggest"

// NeverSuggest keeps cmd out of the suggestions for an unknown command, and returns cmd. People run a suggestion without reading its help.
func NeverSuggest(cmd *cobra.Command) *cobra.Command {
	if cmd.Annotations == nil {
		cmd.Annotations = map[string]string{}
	}
	cmd.Annotations[neverSuggestKey] = "yes"
	return cmd
}

// SuggestOnly calls NeverSuggest for each command below parent, except for groups and the commands with these paths below parent.
func SuggestOnly(parent *cobra.Command, paths ...string) {
	for _, cmd := range descendants(parent) {
		if !cmd.HasSubCommands() && !slices.Contains(paths, strings.TrimPrefix(cmd.CommandPath(), parent.CommandPath()+" ")) {
			NeverSuggest(cmd)
		}
	}
}

// unknownCommand returns the error for words that name no subcommand of cmd. It suggests commands from any level. If the word is the
// exact name of a command that is never suggested, it points to the help that lists the command.
func unknownCommand(cmd *cobra.Command, words []string) error {
	text := fmt.Sprintf("unknown command %q for %q", words[0], cmd.CommandPath())
	word, listing := strings.ToLower(words[0]), cmd
	var names []string
	for _, meant := range suggestions(cmd, word) {
		name, exact := meant.Name(), meant.Name() == word
		if meant.Parent() != cmd {
			meant, _, _ = meant.Find(words[1:]) // it returns the deepest command that it has found
			name = meant.CommandPath()
		}
		switch {
		case meant.Annotations[neverSuggestKey] == "":
			names = append(names, strconv.Quote(name))
		case exact:
			listing = meant.Parent()
		}
	}
	if len(names) > 0 {
		text += "; did you mean " + strings.Join(names, " or ") + "?"
	}
	if len(names) == 0 || listing != cmd {
		text += " (see " + listing.CommandPath() + " --help)"
	}
	return errors.New(text)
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

// similarFlag returns the name of the flag of cmd that an unknown name may stand for, or "".
func similarFlag(cmd *cobra.Command, unknown string) string {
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
