package object

import "errors"

// ErrMemory refuses an operation that needs more memory than its node has free. Nothing was stored.
var ErrMemory = errors.New("object: the operation needs more memory than is free")

const (
	// smallOperation is how many bytes an operation may take without asking. So a node that is short of memory still serves ordinary commands.
	smallOperation = 32 << 20
	// budgetStep is after how many more bytes a large operation asks again. Other operations take memory meanwhile.
	budgetStep = 4 << 20
)

// Budget stops an operation before it takes more memory than its node has free: see "The memory of one operation" in docs/design/node.md.
// After one refusal it refuses everything until Reset. The nil Budget and the zero Budget allow everything.
type Budget struct {
	// HasRoom reports whether the process may grow by some bytes.
	HasRoom func(bytes int) bool

	taken    int // HasRoom sees these bytes in the process, unless they are garbage
	expected int // not allocated yet
	granted  int // up to which sum of the two HasRoom need not be asked
	refused  bool
}

// Reset begins another evaluation.
func (b *Budget) Reset() { b.taken, b.expected, b.granted, b.refused = 0, 0, 0, false }

// Take reports whether the operation may allocate n bytes now.
func (b *Budget) Take(n int) bool {
	if b == nil {
		return true
	}
	if b.taken += n; b.taken+b.expected > smallOperation {
		b.ask(n)
	}
	return !b.refused
}

func (b *Budget) ask(n int) {
	if sum := b.taken + b.expected; sum > b.granted && !b.refused && b.HasRoom != nil {
		b.granted, b.refused = sum+budgetStep, !b.HasRoom(n+b.expected+budgetStep)
	}
}

// Expect announces n bytes that the evaluation will allocate. Take leaves room for them until Evaluating is called.
func (b *Budget) Expect(n int) {
	if b != nil {
		b.expected += n
	}
}

// Evaluating says that the expected bytes are being allocated.
func (b *Budget) Evaluating() {
	if b != nil {
		b.taken, b.expected = b.taken+b.expected, 0
	}
}

// Err returns ErrMemory after a refusal.
func (b *Budget) Err() error {
	if b != nil && b.refused {
		return ErrMemory
	}
	return nil
}
