package cluster

import (
	"sync"

	"github.com/rondokv/rondo/cluster/dynamo"
)

// workspacePool has the memory in which the partitions run their steps.
type workspacePool struct {
	idle        sync.Pool // of *dynamo.Workspace
	fast        sync.Pool // of *fastDriver
	copiedBytes int       // Options.CopiedBytes
	rowBuffers  sync.Pool // of *[]byte: large buffers that finished calls have returned
}

// get returns an idle workspace, most likely the one that this processor has used last.
func (p *workspacePool) get() *dynamo.Workspace {
	w, ok := p.idle.Get().(*dynamo.Workspace)
	if !ok {
		w = new(dynamo.Workspace)
	}
	if w.NeedsBuffer() {
		if b, ok := p.rowBuffers.Get().(*[]byte); ok {
			w.UseBuffer(*b)
		}
	}
	return w
}
