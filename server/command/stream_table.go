package command

import (
	"strconv"

	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/resp"
)

func (streamType) commands(Limits) []Command {
	return append(streamGroupCommands(), []Command{
		{Name: "xlen", Parse: parseXLen, Hits: HitSeen},
		{Name: "xrange", Parse: rangeOfEntries(false), Hits: HitSeen},
		{Name: "xrevrange", Parse: rangeOfEntries(true), Hits: HitSeen},
		{Name: "xread", Parse: parseXRead, Hits: HitSeen, Split: SplitOwn, Timeout: streamTimeout},
		{Name: "xinfo|stream", Parse: parseXInfoStream, Hits: HitSeen},

		{Name: "xadd", Parse: parseXAdd, notify: notifyStream("xadd")},
		{Name: "xtrim", Parse: parseXTrim, notify: notifyStream("")},
		{Name: "xdel", Parse: parseXDel},
		{Name: "xsetid", Parse: parseXSetID},
	}...)
}

// notifyStream is the notifier of a command that may trim. Its own event, if it has one, comes before xtrim.
func notifyStream(name string) notifier {
	return func(o *noting, ts []touch) {
		op, plain := Inner(o.Op).(*onStream)
		if !plain {
			notifySought(o, ts)
			return
		}
		if name != "" {
			o.changed(name, ts)
		}
		if op.trimmed {
			o.add(EventStream, "xtrim", &ts[0])
		}
	}
}

type streamType struct{}

func (streamType) encoding(*object.KeyState, []element) string             { return "stream" }
func (streamType) arrange([]element)                                       {}
func (streamType) scanned(dst []resp.Value, _ []byte, _ bool) []resp.Value { return dst }

func (streamType) excerpt(n int) Excerpt {
	return Excerpt{Length: "XLEN", Command: "XRANGE", Args: []string{"-", "+", "COUNT", strconv.Itoa(n)}, Columns: []string{"ID", "Fields"}}
}

// takenFromStreams returns the streams whose new entries XREADGROUP takes. It returns no keys for any other command.
func takenFromStreams(c *Invocation) (a Awaited) {
	if c.Name != "xreadgroup" {
		return a
	}
	r, _ := ParseStreamRead(c.Args) // the parser has refused wrong ones
	for i, name := range r.Keys {
		if r.Delivers(i) {
			a.Keys = append(a.Keys, object.KeyRef{DB: c.DB, Name: name})
		}
	}
	a.Type, a.Group = object.TypeStream, string(r.Group)
	return a
}

func streamGroupCommands() []Command {
	return []Command{
		{Name: "xgroup|create", Parse: parseGroupCreate, notify: notifySought},
		{Name: "xgroup|setid", Parse: parseGroupSetID, notify: notifySought},
		{Name: "xgroup|destroy", Parse: parseGroupDestroy, notify: notifySought},
		{Name: "xgroup|createconsumer", Parse: parseCreateConsumer, notify: notifySought},
		{Name: "xgroup|delconsumer", Parse: parseDeleteConsumer, notify: notifySought},

		{Name: "xreadgroup", Parse: parseReadGroup, Hits: HitSeen, Split: SplitOwn, Timeout: streamTimeout, notify: notifySought},
		{Name: "xack", Parse: parseAck, Hits: HitSeen, notify: notifySought},
		{Name: "xackdel", Parse: parseXAckDel, Hits: HitSeen, notify: notifySought},
		{Name: "xdelex", Parse: parseXDelEx, notify: notifySought},
		{Name: "xclaim", Parse: parseClaim, Hits: HitSeen, notify: notifySought},
		{Name: "xautoclaim", Parse: parseAutoClaim, Hits: HitSeen, notify: notifySought},

		{Name: "xpending", Parse: parsePending, Hits: HitSeen},
		{Name: "xinfo|groups", Parse: parseInfoGroups, Hits: HitSeen},
		{Name: "xinfo|consumers", Parse: parseInfoConsumers, Hits: HitSeen},
	}
}

// streamCollection returns the commands, the payload and the excerpt of streams.
func streamCollection() collectionType { return streamType{} }
