package script

import (
	"sync"

	"github.com/rondokv/rondo/server/lua"
)

// largeSource is the length from which a source waits for other large sources. Compiling can take 75 times the length for a moment.
const largeSource = 64 << 10

// compiler compiles the sources of clients. It takes large sources one at a time, so many clients need no more memory than one does.
type compiler struct{ large sync.Mutex }

func (c *compiler) compile(source, name string) (*lua.Chunk, error) {
	if len(source) >= largeSource {
		c.large.Lock()
		defer c.large.Unlock()
	}
	return lua.Compile(source, name)
}
