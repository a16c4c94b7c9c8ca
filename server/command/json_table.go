package command

func (jsonType) commands(Limits) []Command { return nil }
