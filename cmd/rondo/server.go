package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"os"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/rondokv/rondo/cluster/member"
	"github.com/rondokv/rondo/conf"
	"github.com/rondokv/rondo/engine"
	"github.com/rondokv/rondo/internal/admin/adminapi"
	"github.com/rondokv/rondo/internal/node"
)

func newServer(p process) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "server",
		Short: "Run a node",
		Long: `Run a node. Every setting has a flag, a RONDO_ environment variable and a key
in the file that --config names; docs/configuration.md lists them.`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			outliveReaders()
			l, err := conf.Load(cmd.Flags(), "", p.env)
			if err != nil {
				return err
			}
			return serve(cmd.Context(), l, p)
		},
	}
	bindSettings(cmd)
	return cmd
}

// serve runs a node until ctx ends, the node fails or a client shuts it down.
func serve(ctx context.Context, l conf.Loaded, p process) (err error) {
	cfg, err := l.Resolve(conf.Probe(l.Dir))
	if err != nil {
		return err
	}
	log, err := openLog(cfg, p.err)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, log.Close()) }()
	// SIGHUP reopens the log. Certificates are read again by the next handshake. A closing terminal sends SIGHUP too, and does not
	// end the node.
	defer onHangup(log.hangup)()
	for _, reason := range l.Skipped {
		log.Warn("a variable is ignored", "reason", reason)
	}
	for _, v := range l.Ignored {
		log.Warn("a variable is no setting and is ignored", "variable", v.Variable, "meant", cmp.Or(v.Meant, "unknown"))
	}

	cfg, lender := node.LimitMemory(l, cfg, p.env, log.Logger)
	cfg = node.LimitClients(cfg, log.Logger)
	o := node.Options{Log: log.Logger, LogLevel: log.level, Out: p.out, Version: version(), Source: l.Source, Lender: lender}
	for restored := (time.Time{}); ; {
		switch err := runNode(ctx, cfg, o); {
		case errors.Is(err, node.ErrRestored):
			restored = time.Now()
		case errors.Is(err, member.ErrServes) && time.Since(restored) < switchPatience:
			log.Warn("a node has not switched to the restored data yet: starting again")
			_ = pause(ctx) // the end of ctx is noticed below
		default:
			return err
		}
		if ctx.Err() != nil {
			return nil
		}
	}
}

// switchPatience is how long a restored node waits for the nodes of the replaced ring to stop.
const switchPatience = time.Minute

// runNode starts a node, and stops it when ctx ends or the node asks for that.
func runNode(ctx context.Context, cfg conf.Config, o node.Options) error {
	log := o.Log
	n, err := node.Start(ctx, cfg, o)
	if err != nil && ctx.Err() != nil && errors.Is(err, ctx.Err()) {
		log.Info("stopped", "reason", "signal")
		return nil // while the cluster was forming
	}
	if err != nil {
		return err
	}
	info := n.Info()
	log.Info("ready", "version", version(), "clients", info.Clients, "forward", info.Forward, "admin", info.Admin, "advertise", info.Advertise,
		"dir", cfg.Dir, "durability", cfg.Durability, "replicas.configured", info.Configured, "replicas.effective", info.Replicas)
	if cfg.LogFormat == conf.LogText {
		_, _ = fmt.Fprint(o.Out, welcome(info, cfg)) // a closed stdout is no reason not to serve
	}

	var reason error
	select {
	case <-ctx.Done():
		log.Info("stopping", "reason", "signal")
	case reason = <-n.Ended():
		if storeIntact(reason) {
			if errors.Is(reason, member.ErrGone) {
				log.Info("stopping", "reason", reason)
				reason = nil
				break
			}
			level := slog.LevelError
			if errors.Is(reason, node.ErrRestored) {
				level = slog.LevelInfo
			}
			log.Log(ctx, level, "stopping", "reason", reason)
			break
		}
		if reason != nil {
			// Calls into a store that has failed may never return, so the process ends without a stop in order.
			log.Error("the store failed", "reason", reason)
			return reason
		}
		log.Info("stopping", "reason", "SHUTDOWN")
	}
	// The context that ended is the reason to stop; the stop has its own time.
	stopCtx, cancel := context.WithTimeout(context.WithoutCancel(ctx), cfg.ShutdownTimeout)
	defer cancel()
	switch err := n.Stop(stopCtx); {
	case err != nil && errors.Is(reason, node.ErrRestored):
		return err // the store may still be open, so this process cannot start again
	case err != nil || reason != nil:
		return errors.Join(err, reason)
	}
	log.Info("stopped")
	return nil
}

// welcome tells a person at a terminal where the node is and what to try.
func welcome(info node.Info, cfg conf.Config) string {
	var b strings.Builder
	line := func(name, value string) {
		if value != "" {
			fmt.Fprintf(&b, "  %-10s %s\n", name, value)
		}
	}
	fmt.Fprintf(&b, "Rondo %s is ready.\n", version())
	line("clients", info.Clients)
	if info.Advertise != info.Clients {
		line("", "advertised as "+info.Advertise)
	}
	line("forward", info.Forward)
	if info.Sentinel != "" {
		line("sentinel", info.Sentinel+", master "+info.Master)
	}
	if info.Admin != "" {
		line("console", adminURL(info)+"/")
		line("admin", adminURL(info)+"/metrics")
	}
	line("data", cfg.Dir+", durability "+string(cfg.Durability))
	options := ""
	if d := info.Ring; d != nil {
		if len(d.Members) > 1 {
			options = " -c"
			line("cluster", fmt.Sprintf("%s, epoch %d, %d nodes, %s of each key", d.Name, d.Epoch, len(d.Members), adminapi.Count(info.Replicas, "copy", "copies")))
		} else {
			line("copies", "1: standalone; other nodes can join with --join "+info.Advertise)
		}
	} else {
		line("copies", "1: standalone")
	}
	if cfg.TLSRequired {
		options += " --tls --cacert ca.crt"
	}
	fmt.Fprintf(&b, "Try next: redis-cli%s%s set hello world\n", options, cliAddress(info.Clients))
	return b.String()
}

// adminURL returns the admin port as a browser can open it. A wildcard address becomes the advertised host.
func adminURL(info node.Info) string {
	host, port, _ := net.SplitHostPort(info.Admin) // a bound address
	if advertised, _, err := net.SplitHostPort(info.Advertise); err == nil && net.ParseIP(host).IsUnspecified() {
		host = advertised
	}
	if info.AdminTLS {
		return "https://" + net.JoinHostPort(host, port)
	}
	return "http://" + net.JoinHostPort(host, port)
}

// explain returns the text that an operator sees of an error that ends the process. Most errors need no change.
func explain(err error) string {
	if known := explainStore(err); known != "" {
		return known
	}
	if errors.Is(err, os.ErrPermission) {
		return err.Error() + " (is the directory or file of another user?)"
	}
	return err.Error()
}

// explainStore removes the package's name from an error of the store: the rest is written for operators.
func explainStore(err error) string {
	for _, known := range []error{engine.ErrLocked, engine.ErrForeign, engine.ErrTruncatedLog, engine.ErrCorrupt, engine.ErrNewerFormat} {
		if errors.Is(err, known) {
			return strings.TrimPrefix(err.Error(), "engine: ")
		}
	}
	return ""
}

// cliAddress formats an address as options of redis-cli, without its defaults.
func cliAddress(addr string) string {
	host, port, err := net.SplitHostPort(addr)
	if err != nil {
		return ""
	}
	flags := " -p " + port
	if ip := net.ParseIP(host); ip != nil && !ip.IsUnspecified() && host != "127.0.0.1" {
		flags = " -h " + host + flags
	}
	return flags
}

// storeIntact reports whether the reason for stopping leaves the store intact.
func storeIntact(reason error) bool {
	stop := (*member.Stop)(nil)
	return errors.As(reason, &stop)
}
