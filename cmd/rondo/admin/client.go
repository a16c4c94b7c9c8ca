package admin

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/url"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/rondokv/rondo/admin/adminapi"
	"github.com/rondokv/rondo/cmd/rondo/cli"
	"github.com/rondokv/rondo/cmd/rondo/help"
	"github.com/rondokv/rondo/conf"
	"github.com/rondokv/rondo/internal/stdx"
)

// adminFlags holds the flags of an admin command.
type adminFlags struct {
	addr     string
	node     adminapi.Client // see bindNode
	password string
	asJSON   bool
	loss     bool
	watch    bool
	p        cli.Process
	lastLine string // see printProgress
	printed  bool   // print has written something
}

// bind adds the flags of a command that changes something. With --json, such a command prints JSON also when it fails.
// REQUIRES: cmd.RunE is set.
func (o *adminFlags) bind(cmd *cobra.Command, loss, watch bool) *cobra.Command {
	o.bindNode(cmd)
	cmd.Flags().BoolVar(&o.asJSON, "json", false, "print the node's JSON reply")
	cmd.Flags().StringVar(&o.password, "password", "", "requirepass of the node or password of --user (or RONDO_REQUIREPASS)")
	if loss {
		cmd.Flags().BoolVar(&o.loss, "accept-data-loss", false, "continue with the remaining replicas when a majority of a partition's replicas is dead")
	}
	if watch {
		cmd.Flags().BoolVar(&o.watch, "watch", false, "show progress until the work is done")
	}
	run := cmd.RunE
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		err := run(cmd, args)
		if err != nil && o.asJSON && !o.printed {
			body, _ := json.MarshalIndent(adminapi.Failure{Code: adminapi.CodeOf(err), Text: err.Error()}, "", "  ") // strings always have a JSON form
			_ = o.print(append(body, '\n'), "")                                                                      // the command's own error matters more
		}
		return err
	}
	return cmd
}

// client returns a client for the node that the flags name.
func (o *adminFlags) client() adminapi.Client {
	c := o.node
	c.Addr = o.addr
	c = withPassword(c, cmp.Or(o.password, o.p.Variable("RONDO_REQUIREPASS")))
	if o.password != "" {
		c.Fallback = nil
	}
	return c
}

// withPassword replaces the password of a node's file, unless password is empty.
func withPassword(c adminapi.Client, password string) adminapi.Client {
	if password != "" {
		c.Password = password
		c.PasswordSource = ""
	}
	return c
}

// decode parses the result of Client.Get or Client.Post. It returns the body as well, for --json.
func decode[T any](body []byte, err error) (*T, []byte, error) {
	if err != nil {
		return nil, nil, err
	}
	reply := new(T)
	if err := json.Unmarshal(body, reply); err != nil {
		return nil, nil, fmt.Errorf("read the answer: %w", err)
	}
	return reply, body, nil
}

// print prints a node's reply with --json, and otherwise a text about it.
func (o *adminFlags) print(body []byte, text string) error {
	if o.asJSON {
		text = string(body)
	}
	o.printed = o.printed || text != ""
	_, err := io.WriteString(o.p.Out, text)
	return err
}

// printProgress is print for a watch: it does not print the same line twice in a row.
func (o *adminFlags) printProgress(body []byte, line string) error {
	if line == o.lastLine {
		return o.print(body, "")
	}
	o.lastLine = line
	return o.print(body, line+"\n")
}

// watchEvery is how often a watched node is queried.
const watchEvery = 500 * time.Millisecond

// pause waits until the next query of a watch is due.
func pause(ctx context.Context) error { return stdx.Sleep(ctx, watchEvery) }

// bindNode adds the flags that say which node a command asks, as which user, and how it verifies that node. A flag wins over the file of --config,
// and that file wins over the variables. Without any of them, the command asks this machine's node. It sets cmd.PreRunE.
func (o *adminFlags) bindNode(cmd *cobra.Command) {
	var caFile, certFile, keyFile, file, user string
	f := cmd.Flags()
	f.StringVar(&o.addr, "addr", adminapi.DefaultAddr, "any member: its client address or admin address, a host, or a redis:// or https:// URL (or "+conf.AddrEnv+")")
	f.StringVar(&caFile, "cacert", "", "PEM file of the authority that signed the node's certificate; turns TLS on (or "+conf.CACertEnv+")")
	f.StringVar(&certFile, "cert", "", "PEM file of a client certificate, for a node that demands one; turns TLS on")
	f.StringVar(&keyFile, "key", "", "PEM file of the private key of --cert")
	f.StringVar(&file, "config", "", "a node's configuration file, to take the address, the authority and the login from (default: "+cli.PackageFile+", if no other node is named)")
	f.StringVar(&user, "user", "", "ACL user to log in as, in place of the default user")
	cmd.PreRunE = func(*cobra.Command, []string) (err error) {
		c := adminapi.Client{Addr: o.p.Variable(conf.AddrEnv), Trust: adminapi.Trust{CAFile: o.p.Variable(conf.CACertEnv)}}
		if file != "" {
			l, err := conf.Read(nil, file, o.p.Env)
			if err == nil {
				c, err = ClientOfNode(l.Config, c.Trust.CAFile)
			}
			if err != nil {
				return fmt.Errorf("--config: %w", err)
			}
		}
		if !o.p.GivesAny(cmd, "addr", "config", "cacert") {
			if c, err = localClient(o.p); err != nil {
				return err
			}
		}
		if f.Changed("addr") || c.Addr == "" {
			c.Addr = o.addr
		}
		c.User = user
		c = withURLLogin(c)
		o.addr = c.Addr
		c.Trust.CAFile = cmp.Or(caFile, c.Trust.CAFile)
		c.Trust.ClientCert, c.Trust.ClientKey = certFile, keyFile
		for _, name := range []string{"config", "addr", "cacert", "cert", "key", "user"} {
			if f.Changed(name) {
				c.Flags += " --" + name + " " + help.ShellWord(f.Lookup(name).Value.String())
			}
		}
		o.node = c.Remembering()
		return nil
	}
}

// withURLLogin moves the user and the password out of a client's URL, so that no message shows them.
// An ACL user in the URL is only the fallback: scripts pass their application's URL, whose user may lack the rights that they have with their own password.
func withURLLogin(c adminapi.Client) adminapi.Client {
	scheme, rest, isURL := strings.Cut(c.Addr, "://")
	at := strings.LastIndexByte(rest, '@')
	if !isURL || at < 0 {
		return c
	}
	c.Addr = scheme + "://" + rest[at+1:]
	user, password, both := strings.Cut(rest[:at], ":")
	if !both {
		user, password = "", user // as redis-cli reads it
	}
	user, password = unescapeIfValid(user), unescapeIfValid(password)
	switch {
	case user == "" || user == cmp.Or(c.User, "default"):
		c = withPassword(c, password)
	case c.User == "":
		c.Fallback = url.UserPassword(user, password)
	}
	return c
}

func unescapeIfValid(text string) string {
	unescaped, err := url.PathUnescape(text)
	if err != nil {
		return text
	}
	return unescaped
}

// ClientOfNode returns a client for the node with these settings. It trusts caFile if the node has TLS and no ca.crt.
func ClientOfNode(cfg conf.Config, caFile string) (adminapi.Client, error) {
	admin, err := cfg.AdminAddr()
	if err != nil {
		return adminapi.Client{}, err
	}
	host, port, err := net.SplitHostPort(admin)
	if err != nil || port == "0" {
		return adminapi.Client{}, fmt.Errorf("%s has no fixed admin port: setting admin is %s", cfg.File, admin)
	}
	c := adminapi.Client{Addr: net.JoinHostPort(cli.ReachableHost(cfg, host), port), Password: cfg.RequirePass, PasswordSource: cfg.File, Dir: cfg.Dir}
	if cfg.TLSCert == "" {
		return c, nil
	}
	c.Trust = adminapi.Trust{CAFile: cmp.Or(cli.AuthorityOf(cfg), caFile), CertFile: cfg.TLSCert}
	return c, nil
}

// localClient returns the client for the node in this machine's file. Without a file that this user may read, it has no address.
func localClient(p cli.Process) (adminapi.Client, error) {
	l, err := p.NodeSettings(nil)
	switch {
	case errors.Is(err, cli.ErrUnreadable): // anyone may see the status of a node at the default address
		cli.PrintError(p.Err, "rondo", err)
	case err != nil:
		return adminapi.Client{}, fmt.Errorf("%w\nTo name a node without this file, give --addr", err)
	case l.File != "":
		return ClientOfNode(l.Config, "")
	}
	return adminapi.Client{Dir: p.Variable("RONDO_DIR")}, nil // as in the image
}
