package node

import (
	"context"
	"errors"
	"time"

	"github.com/rondokv/rondo/cluster/gossip"
	"github.com/rondokv/rondo/engine"
)

// drainFor bounds how long a stopping node answers the other nodes: until the deadlines of their last requests, and a little
// longer to store hints for writes that were not acknowledged by then.
const drainFor = 2 * time.Second

// drain lets operations that peers have forwarded finish, and sends the answers. Clients have theirs already.
func (n *Node) drain(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, drainFor)
	defer cancel()
	return errors.Join(n.core.Drain(ctx), n.members.Links().Drain(ctx))
}

// Stop notifies the other nodes, closes the client ports, lets commands under way finish until ctx ends, and makes everything
// durable.
func (n *Node) Stop(ctx context.Context) error {
	n.sentinel.stop(ctx)
	n.probe.stop()
	var errs []error
	if n.unwatch != nil {
		n.unwatch()
	}
	if n.state != nil {
		if err := n.state.Gossip().Leave(ctx); err != nil && !errors.Is(err, gossip.ErrClosed) {
			n.log.Warn("the other nodes were not notified of the shutdown", "reason", err)
		}
	}
	if err := n.server.StopClients(ctx); err != nil {
		n.log.Warn("connections were cut off", "reason", err)
	}
	if n.members != nil {
		n.members.Linger() // the admin port confirms a departure meanwhile
	}
	_ = n.server.Shutdown(ctx) // it can only repeat the error of StopClients
	if n.members != nil {
		if err := n.drain(ctx); err != nil {
			n.log.Warn("some requests of other nodes were not answered", "reason", err)
		}
		errs = append(errs, n.members.Close(), n.state.Gossip().Close())
	}
	return errors.Join(append(errs, n.release(ctx))...)
}

// release ends the background work, and closes the store. REQUIRES: all ports and links are closed.
func (n *Node) release(ctx context.Context) error {
	if n.embedded {
		// The commands of cut connections may still run, and would crash the program if they met the freed memory of the store.
		_ = n.server.Shutdown(context.WithoutCancel(ctx)) // it fails only when its context ends
		n.requests.close()
	}
	n.watch.Wait()
	n.probe.close()
	n.expiry.close()
	n.publisher.close()
	n.meter.Close()
	n.disks.close()
	n.shortage.close()
	n.closeEraser()
	n.core.Close()
	n.restorer.Close()
	n.api.Close()
	if err := n.store.Writable(); n.embedded && errors.Is(err, engine.ErrFatal) {
		return err // Pebble cannot be closed and may still write, so the directory must stay locked
	}
	n.noteDeparture()
	errs := []error{n.store.SaveState(countsState, []byte{0})} // no valid counts, so that an older build counts again
	errs = append(errs, n.store.CloseAt(n.core.Latest()))
	n.eraser.EraseOwn(ctx)
	return errors.Join(errs...)
}

// abortStart stops what a failed start has left running.
func (n *Node) abortStart(ctx context.Context) error {
	var errs []error
	if n.unwatch != nil {
		n.unwatch()
	}
	if n.state != nil && n.state.Gossip() != nil {
		stop, cancel := context.WithTimeout(context.WithoutCancel(ctx), time.Second)
		defer cancel()
		errs = append(errs, n.state.Leave(stop))
	}
	if n.members != nil {
		errs = append(errs, n.members.Close())
	}
	n.requests.close()
	n.watch.Wait()
	n.expiry.close()
	n.publisher.close()
	n.meter.Close()
	n.disks.close()
	n.shortage.close()
	n.eraser.Close()
	if n.core != nil {
		n.core.Close()
	}
	if n.api != nil {
		n.restorer.Close()
		n.api.Close()
	}
	if n.store != nil {
		n.noteDeparture()
		errs = append(errs, n.store.Close())
	}
	return errors.Join(errs...)
}
