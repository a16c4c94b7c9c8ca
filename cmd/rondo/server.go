package main

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"strings"

	"github.com/dustin/go-humanize/english"
	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/rondokv/rondo/cmd/rondo/cli"
	_ "github.com/rondokv/rondo/cmd/rondo/malloc" // tunes C's allocator
	"github.com/rondokv/rondo/conf"
	"github.com/rondokv/rondo/node"
)

func newServer(p cli.Process) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "server",
		Short: "Run a node",
		Long: `Run a node. Every setting has a flag, a RONDO_ environment variable and a key
in the file that --config names; docs/configuration.md lists them.`,
		Example: `  rondo server --dir /var/lib/rondo --listen 127.0.0.1:6380
  rondo server --config /etc/rondo/rondo.yml
  rondo server --as-cache 4gb
  # each of the first three nodes of a cluster, and a further node
  rondo server --dir d1 --listen 127.0.0.1:7001 --founders 127.0.0.1:7001,127.0.0.1:7002,127.0.0.1:7003
  rondo server --dir d4 --listen 127.0.0.1:7004 --join 127.0.0.1:7001`,
		SuggestFor: []string{"start", "run"},
		Args:       cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			outliveReaders()
			l, err := conf.Load(cmd.Flags(), "", p.Env)
			if err != nil {
				return err
			}
			if status := runNode(cmd.Context(), l, serveOptions{reload: reloader(cmd.Flags(), l, p.Env)}, p); status != 0 {
				return cli.ExitStatus(status)
			}
			return nil
		},
	}
	bindSettings(cmd)
	return cmd
}

// serveOptions are what a node needs besides its settings.
type serveOptions struct {
	reload    func() (conf.Config, error) // see node.Options
	openPorts []int                       // see node.Options
	readyLine string                      // printed after each start, at every log level
}

// runNode is serve with output that never blocks. It returns the exit status.
func runNode(ctx context.Context, l conf.Loaded, o serveOptions, p cli.Process) int {
	stdout, stderr := queued(p.Out, l.Config), queued(p.Err, l.Config)
	defer stderr.Close()
	defer stdout.Close()
	if err := serve(ctx, l, o, cli.Process{Env: p.Env, Out: stdout, Err: stderr}); err != nil {
		return cli.PrintError(stderr, "rondo", err) // through the queue, or a blocked reader would keep the process alive
	}
	return 0
}

// reloader returns node.Options.Reload for a node that has started with l.
func reloader(flags *pflag.FlagSet, l conf.Loaded, env []string) func() (conf.Config, error) {
	if info, err := os.Stat(l.File); err == nil && !info.Mode().IsRegular() { // a pipe can be read only once
		return nil
	}
	return func() (conf.Config, error) {
		l, err := conf.Load(flags, "", env)
		if err != nil {
			return conf.Config{}, err
		}
		if err := checkLogFile(l.LogFile); err != nil {
			return conf.Config{}, err
		}
		return l.Resolve(conf.Machine{})
	}
}

// serve runs a node until ctx ends, the node fails or a client shuts it down.
func serve(ctx context.Context, l conf.Loaded, options serveOptions, p cli.Process) (err error) {
	cfg, err := l.Resolve(conf.Probe(l.Dir))
	if err != nil {
		return err
	}
	log, err := openLog(cfg, p.Err)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, log.Close()) }()
	// SIGHUP reopens the log. Certificates are read again by the next handshake. A closing terminal sends SIGHUP too, and does not
	// end the node.
	defer onHangup(log.hangup)()
	for _, advice := range l.Retired {
		log.Warn("a setting is ignored", "reason", advice)
	}
	for _, reason := range l.Skipped {
		log.Warn("a variable is ignored", "reason", reason)
	}
	for _, variable := range l.Ignored {
		log.Warn("a variable is no setting and is ignored", "variable", variable)
	}

	cfg, lender := node.LimitMemory(l, cfg, p.Env, log.Logger)
	cfg = node.LimitClients(cfg, log.Logger)
	defer node.GovernCores(cfg, p.Env)()
	o := node.Options{Log: log.Logger, LogLevel: log.level, Out: p.Out, Version: version(), Source: l.Source, Lender: lender, AskedClients: l.MaxClients}
	o.Reload, o.OpenPorts = options.reload, options.openPorts
	return node.Run(ctx, cfg, o, func(n *node.Node) {
		if cfg.LogFormat == conf.LogText {
			_, _ = fmt.Fprint(p.Out, welcome(n.Info())) // a closed stdout is no reason not to serve
		}
		if options.readyLine != "" {
			_, _ = fmt.Fprintln(p.Out, options.readyLine)
		}
	})
}

// welcome tells a person at a terminal where the node is and what to try.
func welcome(info node.Info) string {
	cfg := info.Settings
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
	line("socket", cfg.UnixSocket)
	if info.Sentinel != "" {
		line("sentinel", info.Sentinel+", master "+info.Master)
	}
	if info.Admin != "" {
		line("console", adminURL(info)+"/")
		line("admin", adminURL(info)+"/metrics")
	}
	line("data", cfg.Dir+", durability "+string(cfg.Durability))
	if cfg.AsCache > 0 {
		line("cache", "maxmemory "+conf.FormatSize(cfg.MaxMemory)+", maxmemory-policy "+string(cfg.MaxMemoryPolicy))
	}
	options := ""
	if d := info.Ring; d != nil {
		if len(d.Members) > 1 {
			options = " -c"
			line("cluster", fmt.Sprintf("%s, epoch %d, %d nodes, %s of each key", d.Name, d.Epoch, len(d.Members), english.Plural(info.Replicas, "copy", "copies")))
		} else {
			line("copies", "1: standalone; other nodes can join with --join "+info.Advertise)
		}
	} else {
		line("copies", "1: standalone")
	}
	if cfg.TLSRequired {
		options += " --tls --cacert ca.crt"
	}
	fmt.Fprintf(&b, "Try next: redis-cli%s%s set hello world\n", options+cliLogin(info), cliAddress(info.Clients))
	return b.String()
}

// cliLogin returns the options with which redis-cli logs in. It asks for the password, so that the banner shows none.
func cliLogin(info node.Info) string {
	switch {
	case info.DefaultUserOff:
		return " --user NAME --askpass"
	case info.NeedsPassword:
		return " --askpass"
	}
	return ""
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
