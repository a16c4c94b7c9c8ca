package engine

// writeStep is a point in a write at which other goroutines can see part of its work, and at which a crash must be harmless.
type writeStep string

// The steps, in order. A write skips the steps that it does not need.
const (
	stepPieces   writeStep = "pieces"   // Pebble has another batch of the pieces of a long row
	stepBuilt    writeStep = "built"    // the write's batch is complete, and none of its rows is visible
	stepBuffered writeStep = "buffered" // the data rows are in the write buffer
	stepLogged   writeStep = "logged"   // Pebble has the write's batch
)

// stepFunc is called by the writing goroutine after each step, so that a crash test can stop the write there. It may be nil.
type stepFunc func(writeStep)

func (f stepFunc) reached(step writeStep) {
	if f != nil {
		f(step)
	}
}
