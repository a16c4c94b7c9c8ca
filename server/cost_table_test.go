package server

import (
	"bytes"
	"fmt"
	"os"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"go.yaml.in/yaml/v3"

	"github.com/rondokv/rondo/resp"
	"github.com/rondokv/rondo/server/command"
)

func TestCostTableHasEveryCommand(t *testing.T) {
	missing := command.New(command.DefaultLimits())
	for _, key := range readCostKeys(t) {
		for _, line := range key.lines {
			for _, step := range line.steps {
				delete(missing, commandName(step.command))
			}
		}
	}
	for name := range missing {
		t.Errorf("%s has no line in testdata/cost/commands.yaml", name)
	}
}

// commandName returns the name that a command or subcommand has in the command table.
func commandName(line string) string {
	words := strings.Fields(strings.ToLower(line))
	if len(words) > 1 && resp.Lookup(words[0]+"|"+words[1]) != nil {
		return words[0] + "|" + words[1]
	}
	return words[0]
}

// costKey is an entry of testdata/cost/commands.yaml, which explains the fields.
type costKey struct {
	Name, Short                 string
	Histories                   []string
	Policy                      string
	Create, Add, Finish, Remove string
	Lines                       string

	lines []costLine
}

type costLine struct {
	once, standalone bool
	steps            []*costStep
}

type costStep struct {
	command, reply string
	whole          bool
	pattern        *regexp.Regexp // of reply
}

func readCostFile[T any](t *testing.T, name string) (entries []*T) {
	t.Helper()
	text, err := os.ReadFile("testdata/cost/" + name)
	if err != nil {
		t.Fatal(err)
	}
	decoder := yaml.NewDecoder(bytes.NewReader(text))
	decoder.KnownFields(true)
	if err := decoder.Decode(&entries); err != nil {
		t.Fatalf("%s: %v", name, err)
	}
	return entries
}

func readCostKeys(t *testing.T) []*costKey {
	keys := readCostFile[costKey](t, "commands.yaml")
	for _, key := range keys {
		for text := range strings.Lines(key.Lines) {
			key.lines = append(key.lines, parseCostLine(strings.TrimSpace(text)))
		}
	}
	return keys
}

func parseCostLine(text string) (line costLine) {
	text, line.once = strings.CutPrefix(text, "once ")
	text, line.standalone = strings.CutPrefix(text, "standalone ")
	wildcards := strings.NewReplacer(`\*`, ".*", "#", "[1-9][0-9]*")
	for part := range strings.SplitSeq(text, " ; ") {
		step := new(costStep)
		part, step.whole = strings.CutPrefix(part, "whole ")
		step.command, step.reply, _ = strings.Cut(part, " => ")
		step.pattern = regexp.MustCompile("^" + wildcards.Replace(regexp.QuoteMeta(step.reply)) + "$")
		line.steps = append(line.steps, step)
	}
	return line
}

func (l costLine) noScript() bool {
	return slices.ContainsFunc(l.steps, func(s *costStep) bool { return resp.Lookup(commandName(s.command)).Is(resp.NoScript) })
}

func (s *costStep) accepts(reply resp.Value) bool {
	switch {
	case reply.IsError():
		return false
	case s.reply == "all":
		return max(len(reply.Elems), len(reply.Str), int(reply.Int)) >= namedElements
	case strings.HasSuffix(s.reply, " items"):
		return s.reply == fmt.Sprint(len(reply.Elems), " items")
	}
	return s.pattern.MatchString(show(reply))
}

// costArguments returns the arguments of a command on a key of size n.
func costArguments(line string, n int, previous resp.Value) []string {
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

const (
	namedElements = 100
	grown         = "grown" // the history without deletions
)

// costElement is the named element of a number, or with a suffix a filler after that element.
type costElement struct {
	number, suffix int
	deleted        bool
}

// costElements returns the elements that a history adds, in their order.
func costElements(t testing.TB, history string, n int) (all []costElement) {
	fillers := func(number, count int, deleted bool) {
		first := 50_000 // half way to the next number, and so outside the geo searches
		if deleted {
			first = 1
		}
		for i := range count {
			all = append(all, costElement{number, first + i, deleted})
		}
	}
	for number := range namedElements + 1 {
		if number > 0 {
			all = append(all, costElement{number: number, deleted: history == "emptied"})
		}
		switch atEnd := number%namedElements == 0; {
		case history == "trimmed" && atEnd:
			fillers(number, n/2, true)
		case history == "trimmed":
			fillers(number, 5, false)
		case atEnd:
		case history == grown && number == namedElements-1: // so that the key has exactly n elements
			fillers(number, 2*(n/namedElements-1), false)
		case history == grown:
			fillers(number, n/namedElements-1, false)
		case history == "thinned", history == "recreated", history == "emptied":
			fillers(number, n/namedElements, true)
		default:
			t.Fatalf("unknown history %q", history)
		}
	}
	return all
}

func (e costElement) expand(template string) string {
	name, score := fmt.Sprintf("e%03d", e.number), strconv.Itoa(e.number)
	if e.suffix > 0 {
		name, score = fmt.Sprintf("%s_%05d", name, e.suffix), fmt.Sprintf("%s.%05d", score, e.suffix)
	}
	value := score
	if e.deleted {
		value = "0"
	}
	for _, v := range [][2]string{{"$name", name}, {"$score", score}, {"$value", value}, {"$id", fmt.Sprint(e.number, "-", e.suffix)}} {
		template = strings.ReplaceAll(template, v[0], v[1])
	}
	return template
}

// fill gives the key its history.
func (k *costKey) fill(c *client, history string, n int) {
	all := costElements(c.t, history, n)
	only := func(deleted bool) []costElement {
		return slices.DeleteFunc(slices.Clone(all), func(e costElement) bool { return e.deleted != deleted })
	}
	run := func(elements []costElement, templates ...string) {
		for _, template := range templates {
			runTemplate(c, template, n, elements)
		}
	}
	run(all, k.Create, k.Add, k.Finish)
	if history == "recreated" {
		run(only(false), "DEL K", k.Create, k.Add, k.Finish)
	} else {
		run(only(true), k.Remove)
	}
}

// runTemplate runs the commands of a template for each element, or once if the template does not refer to an element.
func runTemplate(c *client, template string, n int, elements []costElement) {
	if template == "" || len(elements) == 0 {
		return
	}
	if elements[0].expand(template) == template {
		elements = elements[:1]
	}
	for batch := range slices.Chunk(elements, 250) {
		var commands [][]string
		for _, e := range batch {
			for line := range strings.SplitSeq(e.expand(template), " ; ") {
				commands = append(commands, costArguments(line, n, resp.Value{}))
			}
		}
		for _, reply := range inMulti(c, commands...) {
			if reply.IsError() {
				c.t.Fatalf("%s: %s", template, reply.Str)
			}
		}
	}
}
