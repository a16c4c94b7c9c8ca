package command

// Inner returns the operation itself, without what notes its events or its keys. Its type says how it has to be run.
func Inner(op Op) Op {
	for {
		switch o := op.(type) {
		case *Noting:
			op = o.Op
		case *Missing:
			op = o.Op
		case overLimit:
			op = o.Op
		case *Tracked:
			op = o.Op
		default:
			return op
		}
	}
}
