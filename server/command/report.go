package command

import (
	"slices"
	"strings"

	"github.com/rondokv/rondo/resp"
	"github.com/rondokv/rondo/server/rights"
)

// Report says which commands a script ran, for the statistics and for MONITOR. A script may be evaluated several times; the report is that
// of the last evaluation.
type Report struct {
	Commands     []CallCount
	Errors       []ErrorCount
	Hits, Misses int64
	// Denied are the calls that the user's rights forbade, for ACL LOG.
	Denied []DenialCount
	// Shown are the commands in order, if Options.Monitored is set. Overflow says that they were too many to keep.
	Shown    []Invocation
	Overflow bool

	uses       useRecorder
	shownBytes int
	lastError  string
	room       [4]CallCount
}

// CallCount counts the calls of one command. Failed calls are among Calls, rejected ones are not.
type CallCount struct {
	Name                    string
	Calls, Failed, Rejected int64
}

// ErrorCount counts the error replies with one code.
type ErrorCount struct {
	Code  string
	Count int64
}

// DenialCount counts the calls that were denied because of one command, key, channel or database.
type DenialCount struct {
	Reason rights.Reason
	Object string
	Count  int64
}

// Report.Denied keeps the first maxDenied objects, and maxDeniedBytes of each. Further denials count only as errors.
const (
	maxDenied      = 128
	maxDeniedBytes = 4 << 10
)

// maxShown limits the bytes of Report.Shown. The queue of a monitor takes no more.
const maxShown = 8 << 20

func (r *Report) reset() {
	*r = Report{}
	r.Commands = r.room[:0]
}

func (r *Report) command(name string) *CallCount {
	for i := range r.Commands {
		if r.Commands[i].Name == name {
			return &r.Commands[i]
		}
	}
	r.Commands = append(r.Commands, CallCount{Name: name})
	return &r.Commands[len(r.Commands)-1]
}

func (r *Report) count(facts *resp.Command, reply *resp.Value) {
	n := r.command(facts.Name)
	n.Calls++
	if reply.IsError() {
		n.Failed++
		r.addError(reply.Str, 1)
	}
}

// reject counts a command that did not run. facts is nil for an unknown command.
func (r *Report) reject(facts *resp.Command, why string) {
	if facts != nil {
		r.command(facts.Name).Rejected++
	}
	r.addError(why, 1)
}

func (r *Report) deny(reason rights.Reason, object string) {
	object = object[:min(len(object), maxDeniedBytes)]
	switch i := slices.IndexFunc(r.Denied, func(d DenialCount) bool { return d.Reason == reason && d.Object == object }); {
	case i >= 0:
		r.Denied[i].Count++
	case len(r.Denied) < maxDenied:
		r.Denied = append(r.Denied, DenialCount{reason, strings.Clone(object), 1})
	}
}

func (r *Report) addError(text string, n int64) {
	r.lastError = text
	code, _, _ := strings.Cut(text, " ")
	i := slices.IndexFunc(r.Errors, func(e ErrorCount) bool { return e.Code == code })
	if i < 0 {
		i, r.Errors = len(r.Errors), append(r.Errors, ErrorCount{Code: code})
	}
	r.Errors[i].Count += n
}

// ended takes back the last error if the script has passed it on as its reply, which the server counts.
func (r *Report) ended(reply *resp.Value) {
	if r.lastError != "" && reply.IsError() && strings.HasPrefix(reply.Str, r.lastError) {
		r.addError(r.lastError, -1)
	}
}

func (r *Report) show(db uint8, args [][]byte) {
	if r.shownBytes += ChangeCost + SizeOf(args) + 3*len(args); r.shownBytes > maxShown {
		r.Shown, r.Overflow = nil, true
		return
	}
	r.Shown = append(r.Shown, Invocation{DB: db, Args: args})
}

// ReportOf returns the report of a script that is done; nil if op is no script.
func ReportOf(op Op) *Report {
	if p := programOf(op); p != nil && p.caller != nil {
		return &p.caller.report
	}
	return nil
}

// reports returns the reports of a script, or of the scripts of a transaction in their order.
func (p *Program) reports() (all []*Report) {
	if p.caller != nil {
		return []*Report{&p.caller.report}
	}
	for _, op := range p.parts {
		if r := ReportOf(op); r != nil {
			all = append(all, r)
		}
	}
	return all
}

// The reply to an operation that was forwarded with Options.Report has the reports of its scripts too:
//
//	reply   = 0 u8 | compact form of [ the reply, report ... ]
//	report  = [ [ name, calls, failed, rejected ... ], [ code, count ... ], hits, misses, overflow, [ [ db, argument ... ] ... ], denial ..., uses ]
//	denial  = [ reason, object, count ]
//	uses    = the bytes of a useList; absent if it is empty
//
// No compact form begins with 0, so a plain reply can be told from it. A 0 with nothing behind it says that a program with
// Options.Spans has touched another slot, and has changed nothing. No script can make that reply.
const replyWithReports = 0

// AppendReply appends the reply to a forwarded operation.
func AppendReply(dst []byte, op Op, reply *resp.Value) []byte {
	p := programOf(op)
	switch {
	case p != nil && p.left():
		return append(dst, replyWithReports)
	case p == nil || !p.options.Report:
		return resp.AppendCompact(dst, reply)
	}
	all := []resp.Value{*reply}
	for _, r := range p.reports() {
		all = append(all, r.value())
	}
	return resp.AppendCompact(append(dst, replyWithReports), new(resp.Array(all...)))
}

// TakeReply returns the reply of the node that ran op, and gives op's scripts that node's reports. What an evaluation at this node has left
// in op is dropped.
func TakeReply(op Op, b []byte) (resp.Value, error) {
	forgetMessages(op)
	var reports []*Report
	if p := programOf(op); p != nil {
		reports = p.reports()
		for _, r := range reports {
			r.reset()
		}
		if p.elsewhere = p.options.Spans && len(b) == 1 && b[0] == replyWithReports; p.elsewhere {
			return resp.Value{}, nil
		}
	}
	if len(b) == 0 || b[0] != replyWithReports {
		return resp.ParseCompact(b)
	}
	all, err := resp.ParseCompact(b[1:])
	switch {
	case err != nil:
		return resp.Value{}, err
	case len(all.Elems) != 1+len(reports):
		return resp.Value{}, errMalformed
	}
	for i, r := range reports {
		r.take(all.Elems[1+i].Elems)
	}
	return all.Elems[0], nil
}

func (r *Report) value() resp.Value {
	var commands, errs, shown []resp.Value
	for _, c := range r.Commands {
		commands = append(commands, resp.BulkString(c.Name), resp.Int(c.Calls), resp.Int(c.Failed), resp.Int(c.Rejected))
	}
	for _, e := range r.Errors {
		errs = append(errs, resp.BulkString(e.Code), resp.Int(e.Count))
	}
	for _, c := range r.Shown {
		words := append(make([]resp.Value, 0, 1+len(c.Args)), resp.Int(int64(c.DB)))
		for _, a := range c.Args {
			words = append(words, resp.Bulk(a))
		}
		shown = append(shown, resp.Array(words...))
	}
	fields := []resp.Value{resp.Array(commands...), resp.Array(errs...), resp.Int(r.Hits), resp.Int(r.Misses), resp.Bool(r.Overflow), resp.Array(shown...)}
	for _, d := range r.Denied {
		fields = append(fields, resp.Array(resp.Int(int64(d.Reason)), resp.BulkString(d.Object), resp.Int(d.Count)))
	}
	if len(r.uses.list) > 0 {
		fields = append(fields, resp.Bulk(r.uses.list))
	}
	return resp.Array(fields...)
}

// take reads the fields that value wrote. It ignores further ones, and a report that has too few.
func (r *Report) take(fields []resp.Value) {
	if len(fields) < 6 {
		return
	}
	for c := fields[0].Elems; len(c) >= 4; c = c[4:] {
		r.Commands = append(r.Commands, CallCount{Name: c[0].Str, Calls: c[1].Int, Failed: c[2].Int, Rejected: c[3].Int})
	}
	for e := fields[1].Elems; len(e) >= 2; e = e[2:] {
		r.Errors = append(r.Errors, ErrorCount{Code: e[0].Str, Count: e[1].Int})
	}
	r.Hits, r.Misses, r.Overflow = fields[2].Int, fields[3].Int, fields[4].Int != 0
	for _, words := range fields[5].Elems {
		if len(words.Elems) == 0 {
			continue
		}
		c := Invocation{DB: uint8(words.Elems[0].Int)}
		for _, w := range words.Elems[1:] {
			c.Args = append(c.Args, []byte(w.Str))
		}
		r.Shown = append(r.Shown, c)
	}
	for _, field := range fields[6:] {
		if field.Kind == resp.KindBulk {
			r.uses.list = useList(field.Str)
		}
		if d := field.Elems; len(d) == 3 && d[0].Int > int64(rights.Allowed) && d[0].Int <= int64(rights.NoDatabase) {
			r.Denied = append(r.Denied, DenialCount{rights.Reason(d[0].Int), d[1].Str, d[2].Int})
		}
	}
}
