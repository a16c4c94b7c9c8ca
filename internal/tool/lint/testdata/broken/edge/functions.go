package edge

import "context"

type evader struct{}

type handler func(e *evader, from, to int) error

// These six count.
func (*evader) twin()                       {}
func twin(*evader)                          {}
func byValue(evader)                        {}
func afterContext(context.Context, *evader) {}
func onlyCalled(*evader, int, int) error    { return nil }
func otherSignature(*evader, int) error     { return nil }

// These do not.
func inTable(e *evader, a int, b int) error { return onlyCalled(e, a, b) }
func second(int, *evader)                   {}
func several([]*evader)                     {}
func uses() ([]handler, any)                { return []handler{inTable}, otherSignature }
