package redisconf

import (
	"cmp"
	"slices"
	"strconv"
	"strings"

	"github.com/rondokv/rondo/conf"
)

// limits translates the limits of clients and scripts, and the classes of keyspace events.
func (t *translator) limits() error {
	t.requestLimits()
	t.clientMemory()
	t.scriptLimit()
	t.eventClasses()
	return t.outputLimits()
}

// redisMaxBulk is Redis's default of proto-max-bulk-len, and the highest value of Rondo, whose default is lower.
const redisMaxBulk = 512 << 20

// requestLimits sets proto-max-bulk-len even if it is absent, so that every value of the source fits.
func (t *translator) requestLimits() {
	bulk, buffer := t.last["proto-max-bulk-len"], t.last["client-query-buffer-limit"]
	if buffer != nil {
		t.set(buffer, buffer.key, buffer.value())
	}
	wanted, err := conf.ParseSize(cmp.Or(bulk.value(), strconv.Itoa(redisMaxBulk)))
	size := min(wanted, redisMaxBulk, t.config.QueryBufferLimit)
	if err != nil || !t.set(bulk, "proto-max-bulk-len", conf.FormatSize(size)) {
		t.set(bulk, "proto-max-bulk-len", bulk.value())
		t.config.MaxBulk = min(t.config.MaxBulk, t.config.QueryBufferLimit)
	} else if size < wanted {
		bulk.remark(Manual, "Rondo allows at most 512mb, and no more than client-query-buffer-limit. Split longer values.")
	}
}

// clientMemory keeps Rondo's default in place of Redis's, which is no limit.
func (t *translator) clientMemory() {
	e := t.last["maxmemory-clients"]
	if e == nil {
		return
	}
	number, percent := strings.CutSuffix(e.value(), "%")
	if n, err := conf.ParseSize(number); err == nil && n == 0 {
		e.note(NotNeeded, "Rondo's default limits the memory of clients to an eighth of memory.limit, and closes only stalled clients.")
		return
	}
	if t.set(e, e.key, e.value()); percent {
		e.remark(Translated, "In Rondo it is a percentage of memory.limit, not of maxmemory.")
	}
}

// scriptLimit translates the time after which Redis replies BUSY to other clients, but Rondo ends the script.
func (t *translator) scriptLimit() {
	e := t.last["busy-reply-threshold"]
	ms, err := strconv.ParseInt(e.value(), 10, 64)
	if err != nil {
		return
	}
	if usual := t.config.ScriptTime; ms < usual.Milliseconds() {
		e.note(Manual, "It is left out. Redis lets a script run beyond this time, but Rondo would end the script. "+
			"Rondo's limit is %s; set busy-reply-threshold if your scripts need longer.", usual)
		return
	}
	t.set(e, e.key, e.value())
	e.remark(Translated, "Rondo ends a script after this time. See docs/scripts.md#limits.")
}

// eventClasses keeps the letters that Rondo knows. Later versions of Redis have more.
func (t *translator) eventClasses() {
	e := t.last["notify-keyspace-events"]
	if e == nil {
		return
	}
	var kept, dropped string
	for _, letter := range e.value() {
		if t.set(nil, e.key, string(letter)) {
			kept += string(letter)
		} else {
			dropped += string(letter)
		}
	}
	if t.set(e, e.key, kept); dropped != "" {
		e.remark(Manual, "Rondo has no events of the classes %s. Check that no subscriber needs them.", Printable(dropped))
	}
}

// outputLimits translates client-output-buffer-limit, whose lines each set one or more classes of clients.
func (t *translator) outputLimits() error {
	lines, done := t.all("client-output-buffer-limit"), map[string]bool{}
	for _, e := range slices.Backward(lines) {
		words := strings.Fields(strings.ToLower(e.value()))
		if len(words) == 0 || len(words)%4 != 0 {
			return e.errorf("%s takes a class, a hard limit, a soft limit and seconds", e.Name)
		}
		outcome, texts := NotNeeded, []string(nil)
		for class := range slices.Chunk(words, 4) {
			part := &entry{}
			if done[class[0]] {
				part.note(NotNeeded, "A later line replaces the class %s.", Printable(class[0]))
			} else {
				t.outputClass(part, class)
			}
			done[class[0]], texts = true, append(texts, part.text)
			if outcome != Manual && part.outcome != NotNeeded {
				outcome = part.outcome
			}
		}
		e.note(outcome, "%s", strings.Join(texts, " "))
	}
	return nil
}

func (t *translator) outputClass(e *entry, class []string) {
	const name = "client-output-buffer-limit"
	isZero := func(size string) bool { n, err := conf.ParseSize(size); return err == nil && n == 0 }
	switch {
	case class[0] == "replica" || class[0] == "slave":
		e.note(NotNeeded, "Rondo's replicas are not clients.")
	case class[0] != "normal":
		if t.set(e, name, strings.Join(class, " ")) {
			e.note(Translated, "Subscribers have the same limits. maxmemory-clients also limits all clients together.")
		}
	case isZero(class[1]) && isZero(class[2]):
		e.note(Manual, "Rondo always limits the unread replies of a client, to %s by default. Raise %s if a reply can be larger.",
			conf.FormatSize(t.config.OutputBuffer.Replies), name)
	default:
		if isZero(class[1]) || t.set(e, name, "normal "+class[1]+" 0 0") {
			e.note(Translated, "The unread replies of a client may take %s.", conf.FormatSize(t.config.OutputBuffer.Replies))
		}
		if !isZero(class[2]) {
			e.remark(Manual, "Rondo has no soft limit for replies. Only the hard limit and maxmemory-clients close a client that is slow to read.")
		}
	}
}
