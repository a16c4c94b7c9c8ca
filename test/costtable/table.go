package costtable

import (
	"bytes"
	"os"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"go.yaml.in/yaml/v3"

	"github.com/rondokv/rondo/resp"
)

// CommandName returns the name that a command or subcommand has in the command table.
func CommandName(line string) string {
	words := strings.Fields(strings.ToLower(line))
	if len(words) > 1 && resp.Lookup(words[0]+"|"+words[1]) != nil {
		return words[0] + "|" + words[1]
	}
	return words[0]
}

// Key is an entry of a table.
type Key struct {
	Name, Short                 string
	Histories                   []string
	Policy                      string
	Create, Add, Finish, Remove string
	Text                        string `yaml:"lines"`
	ManyText                    string `yaml:"many"`

	Lines []Line  `yaml:"-"`
	Many  []*Step `yaml:"-"`
}

// Line is a sequence of commands on one connection.
type Line struct {
	Once, Standalone bool
	Steps            []*Step
}

// Step is a command and its reply.
type Step struct {
	Command, Reply string
	Whole          bool
	Pattern        *regexp.Regexp // of Reply
}

// ReadFile reads a YAML list, and refuses unknown fields.
func ReadFile[T any](t *testing.T, path string) (entries []*T) {
	t.Helper()
	text, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	decoder := yaml.NewDecoder(bytes.NewReader(text))
	decoder.KnownFields(true)
	if err := decoder.Decode(&entries); err != nil {
		t.Fatalf("%s: %v", path, err)
	}
	return entries
}

// Read reads a table.
func Read(t *testing.T, path string) []*Key {
	keys := ReadFile[Key](t, path)
	for _, key := range keys {
		for text := range strings.Lines(key.Text) {
			key.Lines = append(key.Lines, parseLine(strings.TrimSpace(text)))
		}
		if key.ManyText != "" {
			key.Many = parseLine(key.ManyText).Steps
		}
	}
	return keys
}

func parseLine(text string) (line Line) {
	text, line.Once = strings.CutPrefix(text, "once ")
	text, line.Standalone = strings.CutPrefix(text, "standalone ")
	wildcards := strings.NewReplacer(`\*`, ".*", "#", "[1-9][0-9]*")
	for part := range strings.SplitSeq(text, " ; ") {
		step := new(Step)
		part, step.Whole = strings.CutPrefix(part, "whole ")
		step.Command, step.Reply, _ = strings.Cut(part, " => ")
		step.Pattern = regexp.MustCompile("^" + wildcards.Replace(regexp.QuoteMeta(step.Reply)) + "$")
		line.Steps = append(line.Steps, step)
	}
	return line
}

// NoScript reports whether the line has a command that scripts may not call.
func (l Line) NoScript() bool {
	return slices.ContainsFunc(l.Steps, func(s *Step) bool { return resp.Lookup(CommandName(s.Command)).Is(resp.NoScript) })
}

// Arguments returns the arguments of a command on a key of size n.
func Arguments(line string, n int, previous resp.Value) []string {
	args := strings.Fields(line)
	for i, arg := range args {
		switch arg {
		case "K", "T":
			args[i] = "{c}" + arg
		case "$half", "-$half":
			args[i] = strings.Replace(arg, "$half", strconv.Itoa(n/2), 1)
		case "$most", "-$most":
			args[i] = strings.Replace(arg, "$most", strconv.Itoa(n-50), 1)
		case "$size":
			args[i] = strconv.Itoa(n)
		case "$text":
			args[i] = strings.Repeat("x", 100*n)
		case "$array":
			args[i] = "[" + strings.Repeat("123456789,", n) + "1]"
		case "$reply":
			args[i] = previous.Str
		case "$first", "$second":
			if at := slices.Index([]string{"$first", "$second"}, arg); at < len(previous.Elems) {
				args[i] = previous.Elems[at].Str
			}
		}
	}
	return args
}
