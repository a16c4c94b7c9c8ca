package command

// payloadCommands export and import values in Redis's format. MIGRATE is in package server, since it uses the network.
func payloadCommands(l settings) []Command {
	return []Command{
		{Name: "dump", Parse: parseDump, Hits: HitUnlessNil},
		{Name: "restore", Parse: l.parseRestore, notify: notifyRestore},
		{Name: "restore-asking", Parse: l.parseRestore, notify: notifyRestore},
	}
}

func notifyRestore(o *noting, ts []touch) {
	t, name := &ts[0], "restore"
	if t.deleted {
		name = "del"
	}
	t.before = false // Redis removes the old key before it adds the new one
	o.appear(t)
	o.add(EventGeneric, name, t)
}
