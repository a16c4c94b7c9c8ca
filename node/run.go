package node

import (
	"context"
	"errors"
	"net"
	"time"

	"github.com/rondokv/rondo/cluster/member"
	"github.com/rondokv/rondo/cluster/member/gossip"
	"github.com/rondokv/rondo/conf"
	"github.com/rondokv/rondo/engine"
	"github.com/rondokv/rondo/internal/stdx"
)

const (
	// switchPatience is how long a restored node waits for the nodes of the replaced ring to stop.
	switchPatience = time.Minute
	switchRetry    = 500 * time.Millisecond
)

// Run runs a node until ctx ends, the node fails, or a client shuts it down. After a restore it starts the node again, at the same
// addresses. It calls ready after each start. If it returns an error, the process must end, unless the node is embedded.
func Run(ctx context.Context, cfg conf.Config, o Options, ready func(*Node)) error {
	for restored := (time.Time{}); ; {
		n, err := Start(ctx, cfg, o)
		if err != nil && ctx.Err() != nil && errors.Is(err, ctx.Err()) {
			o.Log.Info("stopped", "reason", stopRequest(o.Embedded))
			return nil // while the cluster was forming
		}
		if err == nil {
			cfg.Listen, cfg.Forward, cfg.Admin = keepPort(cfg.Listen, n.clients), keepPort(cfg.Forward, n.forward), keepPort(cfg.Admin, n.admin)
			n.settings.logCache()
			o.Log.Info("ready", "version", o.Version, "clients", n.clients, "forward", n.forward, "admin", n.admin, "advertise", n.advertise,
				"dir", cfg.Dir, "durability", cfg.Durability, "replicas.configured", n.configured, "replicas.effective", n.replicas)
			ready(n)
			err = n.serve(ctx, cfg.ShutdownTimeout)
		}
		switch {
		case errors.Is(err, ErrRestored):
			restored = time.Now()
			o.restarted = true
		case errors.Is(err, member.ErrServes) && time.Since(restored) < switchPatience:
			o.Log.Warn("a node has not switched to the restored data yet: starting again")
			_ = stdx.Sleep(ctx, switchRetry)
		default:
			return err
		}
		if ctx.Err() != nil {
			return nil
		}
	}
}

// keepPort replaces port 0 in a setting with the port that was bound.
func keepPort(setting, bound string) string {
	host, port, _ := net.SplitHostPort(setting) // off has no port
	if port != "0" {
		return setting
	}
	_, port, _ = net.SplitHostPort(bound)
	return net.JoinHostPort(host, port)
}

// stopRequest names the end of Run's context in the log.
func stopRequest(embedded bool) string {
	if embedded {
		return "closed"
	}
	return "signal"
}

// serve waits until ctx ends or the node ends by itself, and then stops the node.
func (n *Node) serve(ctx context.Context, timeout time.Duration) error {
	reason := n.awaitEnd(ctx)
	// The context that ended is the reason to stop; the stop has its own time.
	stopCtx, cancel := context.WithTimeout(context.WithoutCancel(ctx), timeout)
	defer cancel()
	var err error
	switch {
	case n.embedded:
		err = n.stopEmbedded(stopCtx, storeFailed(reason), errors.Is(context.Cause(ctx), ErrKilled))
	case storeFailed(reason): // calls into the store may never return, so the process ends without a stop in order
		return reason
	default:
		err = n.Stop(stopCtx)
	}
	switch {
	case err != nil && errors.Is(reason, ErrRestored):
		return err // the store may still be open, so this process cannot start again
	case err != nil || reason != nil:
		return errors.Join(err, reason)
	}
	n.log.Info("stopped")
	return nil
}

// awaitEnd waits for a reason to stop, and logs it. It returns nil for an ordinary stop.
func (n *Node) awaitEnd(ctx context.Context) (reason error) {
	select {
	case <-ctx.Done():
		n.log.Info("stopping", "reason", stopRequest(n.embedded))
		return nil
	case reason = <-n.Ended():
	}
	switch {
	case reason == nil:
		n.log.Info("stopping", "reason", "SHUTDOWN")
	case storeFailed(reason):
		n.log.Error("the store failed", "reason", reason)
	case errors.Is(reason, member.ErrGone):
		n.log.Info("stopping", "reason", reason)
		return nil
	case errors.Is(reason, ErrRestored):
		n.log.Info("stopping", "reason", reason)
	default:
		n.log.Error("stopping", "reason", reason)
	}
	return reason
}

// storeFailed reports whether a reason from Ended is a failure of the store.
func storeFailed(reason error) bool { return reason != nil && !errors.As(reason, new(*member.Stop)) }

// drainFor bounds how long a stopping node answers the other nodes: until the deadlines of their last requests, and a little
// longer to store hints for writes that were not acknowledged by then.
const drainFor = 2 * time.Second

// drain lets operations that peers have forwarded finish, and sends the answers. Clients have theirs already.
func (n *Node) drain(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, drainFor)
	defer cancel()
	err := n.core.Drain(ctx)
	n.outbox.drain(ctx)
	return errors.Join(err, n.members.Links().Drain(ctx))
}

// Stop notifies the other nodes, closes the client ports, lets commands under way finish until ctx ends, and makes everything
// durable.
func (n *Node) Stop(ctx context.Context) error {
	n.schedule.stop()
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
	}
	if err := n.outbox.finish(ctx); err != nil { // while its operations still reach the other nodes
		n.log.Warn("the last writes were not uploaded to the continuous backup", "reason", err)
	}
	if n.members != nil {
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
	n.schedule.close()
	n.outbox.close()
	n.expiry.close()
	n.publisher.close()
	n.meter.Close()
	n.disks.close()
	n.shortage.close()
	n.closeEraser()
	n.core.Close()
	n.restorer.Close()
	n.api.Close()
	n.backups.Close()
	if err := n.store.Writable(); n.embedded && errors.Is(err, engine.ErrFatal) {
		return err // Pebble cannot be closed and may still write, so the directory must stay locked
	}
	n.noteDeparture()
	errs := []error{n.store.SaveState(servedState, []byte{0})}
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
		n.backups.Close()
	}
	if n.store != nil {
		n.noteDeparture()
		errs = append(errs, n.store.Close())
	}
	return errors.Join(errs...)
}
