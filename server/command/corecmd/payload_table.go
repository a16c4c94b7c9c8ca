package corecmd

import "github.com/rondokv/rondo/server/command"

// payloadCommands export and import values in Redis's format. MIGRATE is in package server, since it uses the network.
func payloadCommands(l settings) []command.Command {
	return []command.Command{
		{Name: "dump", Parse: parseDump, Hits: command.HitUnlessNil},
		{Name: "restore", Parse: l.parseRestore, Notify: notifyRestore},
		{Name: "restore-asking", Parse: l.parseRestore, Notify: notifyRestore},
	}
}

func notifyRestore(o *command.Noting, ts []command.Touch) {
	t, name := &ts[0], "restore"
	if t.Deleted {
		name = "del"
	}
	t.Before = false // Redis removes the old key before it adds the new one
	o.Appear(t)
	o.Add(command.EventGeneric, name, t)
}
