package edge

// headers hides two calls. A call whose result is used is not hidden.
func headers(step func() bool, done *bool) {
	if step(); *done {
		return
	} else if step(); *done {
		return
	}
	if ok := step(); ok || step() {
		return
	}
}
