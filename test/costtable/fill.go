package costtable

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/resp"
)

const (
	// NamedElements is the number of a key's elements without its fillers.
	NamedElements = 100
	// Grown is the history without deletions.
	Grown = "grown"
)

// element is the named element of a number, or with a suffix a filler after that element.
type element struct {
	number, suffix int
	deleted        bool
}

// elementsOf returns the elements that a history adds, in their order.
func elementsOf(t testing.TB, history string, n int) (all []element) {
	fillers := func(number, count int, deleted bool) {
		first := 50_000 // half way to the next number, and so outside the geo searches
		if deleted {
			first = 1
		}
		for i := range count {
			all = append(all, element{number, first + i, deleted})
		}
	}
	for number := range NamedElements + 1 {
		if number > 0 {
			all = append(all, element{number: number, deleted: history == "emptied"})
		}
		switch atEnd := number%NamedElements == 0; {
		case history == "trimmed" && atEnd:
			fillers(number, n/2, true)
		case history == "trimmed":
			fillers(number, 5, false)
		case atEnd:
		case history == Grown && number == NamedElements-1: // so that the key has exactly n elements
			fillers(number, 2*(n/NamedElements-1), false)
		case history == Grown:
			fillers(number, n/NamedElements-1, false)
		case history == "thinned", history == "recreated", history == "emptied":
			fillers(number, n/NamedElements, true)
		default:
			t.Fatalf("unknown history %q", history)
		}
	}
	return all
}

func (e element) expand(template string) string {
	name, score := fmt.Sprintf("e%03d", e.number), strconv.Itoa(e.number)
	if e.suffix > 0 {
		name, score = fmt.Sprintf("%s_%05d", name, e.suffix), fmt.Sprintf("%s.%05d", score, e.suffix)
	}
	value := score
	if e.deleted {
		value = "0"
	}
	id, bit := fmt.Sprint(e.number, "-", e.suffix), strconv.Itoa((1000*e.number+e.suffix%999)*8*object.PageSize)
	for _, v := range [][2]string{{"$name", name}, {"$score", score}, {"$value", value}, {"$id", id}, {"$bit", bit}} {
		template = strings.ReplaceAll(template, v[0], v[1])
	}
	return template
}

// Fill returns batches of commands that give a key of size n its history.
func (k *Key) Fill(t testing.TB, history string, n int) (batches [][][]string) {
	all := elementsOf(t, history, n)
	only := func(deleted bool) []element {
		return slices.DeleteFunc(slices.Clone(all), func(e element) bool { return e.deleted != deleted })
	}
	add := func(elements []element, templates ...string) {
		for _, template := range templates {
			batches = append(batches, batchesOf(template, n, elements)...)
		}
	}
	add(all, k.Create, k.Add, k.Finish)
	if history == "recreated" {
		add(only(false), "DEL K", k.Create, k.Add, k.Finish)
	} else {
		add(only(true), k.Remove)
	}
	return batches
}

// Spread returns the command of a step for some elements of a grown key of size n. They lie evenly, and begin with the first element.
func (s *Step) Spread(t testing.TB, n, some int) (commands [][]string) {
	all := elementsOf(t, Grown, n)
	for i := range some {
		commands = append(commands, Arguments(all[i*len(all)/some].expand(s.Command), n, resp.Value{}))
	}
	return commands
}

// batchesOf returns the commands of a template for each element, or once if the template does not refer to an element.
func batchesOf(template string, n int, elements []element) (batches [][][]string) {
	if template == "" || len(elements) == 0 {
		return nil
	}
	if elements[0].expand(template) == template {
		elements = elements[:1]
	}
	for batch := range slices.Chunk(elements, 250) {
		var commands [][]string
		for _, e := range batch {
			for line := range strings.SplitSeq(e.expand(template), " ; ") {
				commands = append(commands, Arguments(line, n, resp.Value{}))
			}
		}
		batches = append(batches, commands)
	}
	return batches
}
