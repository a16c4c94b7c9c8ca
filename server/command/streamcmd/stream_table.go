package streamcmd

import (
	"strconv"

	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/resp"
	"github.com/rondokv/rondo/server/command"
)

func (streamType) Commands(command.Limits) []command.Command {
	return append(streamGroupCommands(), []command.Command{
		{Name: "xlen", Parse: parseXLen, Hits: command.HitSeen},
		{Name: "xrange", Parse: rangeOfEntries(false), Hits: command.HitSeen},
		{Name: "xrevrange", Parse: rangeOfEntries(true), Hits: command.HitSeen},
		{Name: "xread", Parse: parseXRead, Hits: command.HitSeen, Split: command.SplitOwn, Timeout: streamTimeout},
		{Name: "xinfo|stream", Parse: parseXInfoStream, Hits: command.HitSeen},

		{Name: "xadd", Parse: parseXAdd, Notify: notifyStream("xadd")},
		{Name: "xtrim", Parse: parseXTrim, Notify: notifyStream("")},
		{Name: "xdel", Parse: parseXDel},
		{Name: "xsetid", Parse: parseXSetID},
	}...)
}

// notifyStream is the notifier of a command that may trim. Its own event, if it has one, comes before xtrim.
func notifyStream(name string) command.Notifier {
	return func(o *command.Noting, ts []command.Touch) {
		op, plain := command.Inner(o.Op).(*onStream)
		if !plain {
			command.NotifySought(o, ts)
			return
		}
		if name != "" {
			o.Changed(name, ts)
		}
		if op.trimmed {
			o.Add(command.EventStream, "xtrim", &ts[0])
		}
	}
}

type streamType struct{}

func (streamType) Encoding(*object.KeyState, []command.Element) string     { return "stream" }
func (streamType) Arrange([]command.Element)                               {}
func (streamType) Scanned(dst []resp.Value, _ []byte, _ bool) []resp.Value { return dst }

func (streamType) Excerpt(n int) command.Excerpt {
	return command.Excerpt{Length: "XLEN", Command: "XRANGE", Args: []string{"-", "+", "COUNT", strconv.Itoa(n)}, Columns: []string{"ID", "Fields"}}
}

// TakenBy returns the streams whose new entries XREADGROUP takes. It returns no keys for any other command.
func TakenBy(c *command.Invocation) (a command.Awaited) {
	if c.Name != "xreadgroup" {
		return a
	}
	r, _ := ParseStreamRead(c.Args) // the parser has refused wrong ones
	for i, name := range r.Keys {
		if r.Delivers(i) {
			a.Keys = append(a.Keys, object.KeyRef{DB: c.DB, Name: name})
		}
	}
	a.Type, a.Group = object.TypeStream, r.Queue()
	return a
}

func streamGroupCommands() []command.Command {
	return []command.Command{
		{Name: "xgroup|create", Parse: parseGroupCreate, Notify: command.NotifySought},
		{Name: "xgroup|setid", Parse: parseGroupSetID, Notify: command.NotifySought},
		{Name: "xgroup|destroy", Parse: parseGroupDestroy, Notify: command.NotifySought},
		{Name: "xgroup|createconsumer", Parse: parseCreateConsumer, Notify: command.NotifySought},
		{Name: "xgroup|delconsumer", Parse: parseDeleteConsumer, Notify: command.NotifySought},

		{Name: "xreadgroup", Parse: parseReadGroup, Hits: command.HitSeen, Split: command.SplitOwn, Timeout: streamTimeout, Notify: command.NotifySought},
		{Name: "xack", Parse: parseAck, Hits: command.HitSeen, Notify: command.NotifySought},
		{Name: "xnack", Parse: parseNack, Notify: command.NotifySought},
		{Name: "xackdel", Parse: parseXAckDel, Hits: command.HitSeen, Notify: command.NotifySought},
		{Name: "xdelex", Parse: parseXDelEx, Notify: command.NotifySought},
		{Name: "xclaim", Parse: parseClaim, Hits: command.HitSeen, Notify: command.NotifySought},
		{Name: "xautoclaim", Parse: parseAutoClaim, Hits: command.HitSeen, Notify: command.NotifySought},

		{Name: "xpending", Parse: parsePending, Hits: command.HitSeen},
		{Name: "xinfo|groups", Parse: parseInfoGroups, Hits: command.HitSeen},
		{Name: "xinfo|consumers", Parse: parseInfoConsumers, Hits: command.HitSeen},
	}
}

// Type returns the commands, the payload and the excerpt of streams.
func Type() command.CollectionType { return streamType{} }
