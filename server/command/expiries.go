package command

import "slices"

// Expiries estimates from its arguments how many keys or fields a command gives an expiry. It may overcount. Without arguments, it returns 1 if
// the command can set an expiry.
func (c *Invocation) Expiries() int {
	count, options := 1, 0 // the index from which an option such as EX must appear; 0: the command needs none
	switch c.Name {
	case "setex", "psetex", "expire", "pexpire", "expireat", "pexpireat", "copy", "restore", "restore-asking":
	case "set":
		options = 3
	case "getex", "increx":
		options = 2
	case "msetex":
		count, options = (len(c.Args)-4)/2, 4
	case "hexpire", "hpexpire", "hexpireat", "hpexpireat":
		count = len(c.Args) - 5
	case "hgetex":
		count, options = len(c.Args)-6, 2
	case "hsetex":
		count, options = (len(c.Args)-6)/2, 2
	default:
		return 0
	}
	setsExpiry := func(arg []byte) bool { return DeadlineWord(arg) != NoDeadline }
	if options > 0 && options <= len(c.Args) && !slices.ContainsFunc(c.Args[options:], setsExpiry) {
		return 0
	}
	return max(count, 1)
}

// ScriptExpiries is Invocation.Expiries for the commands that the scripts of a finished operation have run. Only their names are known.
func ScriptExpiries(op Op) (count int) {
	p := programOf(op)
	if p == nil {
		return 0
	}
	for _, r := range p.reports() {
		for _, calls := range r.Commands {
			c := Invocation{Name: calls.Name}
			count += int(calls.Calls) * c.Expiries()
		}
	}
	return count
}
