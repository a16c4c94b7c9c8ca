package main

import (
	"errors"
	"fmt"
	"io"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/rondokv/rondo/admin/certs"
	"github.com/rondokv/rondo/cmd/rondo/cli"
	"github.com/rondokv/rondo/cmd/rondo/help"
)

const defaultCertDir = "rondo-cluster"

func newCert() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "cert",
		Short: "Create the certificates, keys and configuration of a secure cluster",
		Args:  help.KnownCommand,
		RunE:  help.PrintAndFail,
	}
	cmd.AddCommand(newCertCreate(), newCertAdd(), newCertClient(), newCertRenew(), newCertShow())
	return cmd
}

// certCommand completes a command that issues certificates. do returns the text to print.
func certCommand(cmd *cobra.Command, do func(o certs.Options, args []string) (string, error)) *cobra.Command {
	var o certs.Options
	cmd.Flags().StringVar(&o.Dir, "out", defaultCertDir, "directory of the cluster's authority and nodes")
	cmd.Flags().IntVar(&o.Days, "days", certs.DefaultDays, "how many days the new certificates are valid")
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		o.Now = time.Now()
		text, err := do(o, args)
		if err != nil {
			return err
		}
		_, err = io.WriteString(cmd.OutOrStdout(), text)
		return err
	}
	return cmd
}

func needHosts(cmd *cobra.Command, args []string) error {
	if len(args) == 0 {
		return fmt.Errorf("name the host of each node, as in: %s 10.0.0.1 10.0.0.2 10.0.0.3", cmd.CommandPath())
	}
	return nil
}

const rackUsage = "rack or availability zone of each HOST, in their order and separated by commas"

func parseNodes(hosts, racks []string) ([]certs.Node, error) {
	nodes, err := certs.ParseNodes(hosts)
	if err != nil {
		return nil, err
	}
	return nodes, certs.SetRacks(nodes, racks)
}

func newCertCreate() *cobra.Command {
	var users, racks []string
	var from, settings string
	cmd := &cobra.Command{
		Use:   "create HOST[:PORT]...",
		Short: "Create an authority, passwords, and a directory for each node of a new cluster",
		Long: `Create a certificate authority, a gossip key and random passwords. For each node,
create a directory with its certificate and a complete rondo.yml, which requires
TLS. The directory works where it is, and also as /etc/rondo on the node's machine.

HOST is the IP address or DNS name at which clients and other nodes reach the node.
PORT is its port for clients, by default 6379. No file is overwritten.

The settings that all nodes share, including those of --settings, are kept in
cluster.yml. rondo cert add copies that file into each later node's rondo.yml.

With --from, the first HOST is a standalone node that keeps its data. All nodes get
its settings and passwords, and clients need TLS only if they needed it before.`,
		Example: `  rondo cert create --user app --settings shared.yml --rack a,b,c db1 db2 db3
  rondo cert create --user app 127.0.0.1:7001 127.0.0.1:7002 127.0.0.1:7003
  rondo cert create --from rondo.yml 10.0.0.1 10.0.0.2 10.0.0.3`,
		Args: needHosts,
	}
	cmd.Flags().StringArrayVar(&users, "user", nil, "also create this user, who may run all but admin commands; may be given again")
	cmd.Flags().StringVar(&from, "from", "", "configuration file of a standalone node that grows into this cluster")
	cmd.Flags().StringVar(&settings, "settings", "", "YAML file with further settings for all nodes, such as those of backups")
	cmd.Flags().StringSliceVar(&racks, "rack", nil, rackUsage)
	for _, name := range []string{"user", "settings", "rack"} {
		cmd.MarkFlagsMutuallyExclusive(name, "from")
	}
	return certCommand(cmd, func(o certs.Options, args []string) (string, error) {
		nodes, err := parseNodes(args, racks)
		if err != nil {
			return "", err
		}
		if from != "" {
			return growCluster(o, from, nodes)
		}
		o.Settings = settings
		if err := certs.Create(o, nodes, users); err != nil {
			return "", err
		}
		user := append(users, certs.DefaultUser)[0]
		return fmt.Sprintf("Created the cluster's files in %s. Keep this directory safe: it has the authority's key and the passwords.\n\n%s\n"+
			"Then wait for the cluster, and try it:\n\n  rondo admin ring wait --healthy --config %s\n"+
			"  REDISCLI_AUTH=$(cat %s) redis-cli --tls --cacert %s --user %s -c -h %s -p %d set hello world\n",
			o.Dir, startText(o, nodes), help.ShellWord(filepath.Join(o.NodeDir(nodes[0]), "rondo.yml")),
			help.ShellWord(o.PasswordFile(user)), help.ShellWord(o.CAFile()), user, nodes[0].Host, nodes[0].Port), nil
	})
}

// growCluster writes the files for a standalone node and its new peers, and returns the next steps.
func growCluster(o certs.Options, from string, nodes []certs.Node) (string, error) {
	if len(nodes) < 2 {
		return "", errors.New("--from: name the standalone node's host first, and then the hosts of the new nodes")
	}
	old, err := certs.Grow(o, from, nodes)
	if err != nil {
		return "", err
	}
	text := "Created the cluster's files in " + o.Dir + ". Keep this directory safe: it has the authority's key.\n\n" +
		"First move clients without cluster support to the forwarding port (by default 7379). On the cluster port they would get MOVED errors.\n"
	if old.TLSCert != "" {
		text += "Give each new node its own files for tls.cert and tls.key.\n"
	}
	files := help.ShellWord(o.NodeDir(nodes[0])) + "/*"
	if certs.OnOneMachine(nodes) {
		dir := filepath.Dir(from)
		text += fmt.Sprintf("\nCopy the standalone node's new files, and restart it with --config %s:\n\n  cp %s %s\n", help.ShellWord(filepath.Join(dir, "rondo.yml")), files, help.ShellWord(dir))
	} else {
		text += "\nRestart the standalone node with its new files:\n\n" + installText(nodes[0].Host, files, " && sudo systemctl restart rondo")
	}
	text += "\n" + startText(o, nodes[1:]) + "\nThen wait for the cluster:\n\n"
	for _, n := range nodes[1:] {
		text += "  rondo admin ring wait --healthy --config " + help.ShellWord(filepath.Join(o.NodeDir(n), "rondo.yml")) + "\n"
	}
	return text, nil
}

// startText returns the commands that start nodes.
func startText(o certs.Options, nodes []certs.Node) string {
	if certs.OnOneMachine(nodes) {
		text := "Start each node:\n\n"
		for _, n := range nodes {
			dir := o.NodeDir(n)
			text += fmt.Sprintf("  rondo server --config %s >%s 2>&1 &\n", help.ShellWord(filepath.Join(dir, "rondo.yml")), help.ShellWord(filepath.Join(dir, "log")))
		}
		return text
	}
	text := "Install Rondo's package on each machine. Then copy the node's files there, and start the node:\n\n"
	for _, n := range nodes {
		text += installText(n.Host, help.ShellWord(o.NodeDir(n))+"/*", " && sudo systemctl enable --now rondo")
	}
	return text
}

// installText returns the commands that copy files to /etc/rondo of a host. files is quoted for the shell, and then follows the copy.
func installText(host, files, then string) string {
	target := host
	if strings.Contains(host, ":") {
		target = "[" + host + "]"
	}
	return fmt.Sprintf("  ssh %[1]s mkdir -pm 700 rondo-node && scp %[2]s %[3]s\n"+
		"  ssh -t %[1]s 'sudo install -o rondo -g rondo -m 600 rondo-node/* /etc/rondo && rm -r rondo-node%[4]s'\n",
		help.ShellWord(host), files, help.ShellWord(target+":rondo-node"), then)
}

func newCertAdd() *cobra.Command {
	var racks []string
	var lost string
	cmd := &cobra.Command{
		Use:   "add HOST[:PORT]...",
		Short: "Create directories for further nodes, which join the cluster or replace a lost node",
		Long: `Create a directory for each new node, with its certificate and the settings in
cluster.yml.

With --replace, the new node takes the place of a lost node, and gets its rack,
datacenter and weight. HOST may be the lost node's own host, as after a dead disk.
Its rondo.yml is then written again.`,
		Example: `  rondo cert add 10.0.0.4 --rack a
  rondo cert add 10.0.0.4 --replace 10.0.0.3`,
		Args: needHosts,
	}
	cmd.Flags().StringSliceVar(&racks, "rack", nil, rackUsage)
	cmd.Flags().StringVar(&lost, "replace", "", "HOST[:PORT] of the lost node that the new node replaces")
	return certCommand(cmd, func(o certs.Options, args []string) (string, error) {
		nodes, err := parseNodes(args, racks)
		if err != nil {
			return "", err
		}
		if cmd.Flags().Changed("replace") {
			err = replaceNode(o, nodes, lost)
		} else {
			err = certs.Add(o, nodes)
		}
		if err != nil {
			return "", err
		}
		text := ""
		for _, n := range nodes {
			text += "Created " + o.NodeDir(n) + ".\n"
		}
		if text += "\n" + startText(o, nodes); lost == "" {
			text += "\nThe cluster admits a new node after 10 seconds.\n"
		}
		return text, nil
	})
}

func replaceNode(o certs.Options, nodes []certs.Node, lost string) error {
	if len(nodes) != 1 {
		return errors.New("--replace: name one new node")
	}
	old, err := certs.ParseNodes([]string{lost})
	if err != nil {
		return fmt.Errorf("--replace %w", err)
	}
	return certs.Replace(o, nodes[0], old[0])
}

func newCertClient() *cobra.Command {
	return certCommand(&cobra.Command{
		Use:   "client NAME",
		Short: "Create a client certificate for an application",
		Args:  cobra.ExactArgs(1),
	}, func(o certs.Options, args []string) (string, error) {
		if err := certs.Client(o, args[0]); err != nil {
			return "", err
		}
		cert, key := o.ClientFiles(args[0])+".crt", o.ClientFiles(args[0])+".key"
		return fmt.Sprintf("Created %s and %s.\nNodes ask for the certificate once you set tls.client-ca in their rondo.yml. Clients still log in with a password.\n\n"+
			"  redis-cli --tls --cacert %s --cert %s --key %s\n", cert, key, help.ShellWord(o.CAFile()), help.ShellWord(cert), help.ShellWord(key)), nil
	})
}

func newCertRenew() *cobra.Command {
	return certCommand(&cobra.Command{
		Use:   "renew",
		Short: "Replace the certificates of all nodes and clients, and keep their keys",
		Args:  cobra.NoArgs,
	}, func(o certs.Options, _ []string) (string, error) {
		r, err := certs.Renew(o)
		if err != nil {
			return "", err
		}
		var text, copies string
		if r.Authority {
			text = fmt.Sprintf("Extended the authority. Give all clients the new %s before the old one expires.\n", o.CAFile())
		}
		for _, f := range r.Clients {
			text += "Renewed " + f.File + ". Give it to the application.\n"
		}
		for _, f := range r.Nodes {
			text += "Renewed " + f.File + ".\n"
			if host := f.Names()[0]; !certs.OnOneMachine([]certs.Node{{Host: host}}) {
				copies += installText(host, help.ShellWord(filepath.Dir(f.File))+"/*.crt", "")
			}
		}
		if copies != "" {
			text += "\nCopy the certificates to the nodes' machines:\n\n" + copies
		}
		return text + "\nNodes use a new certificate without a restart.\n", nil
	})
}

func newCertShow() *cobra.Command {
	return &cobra.Command{
		Use:   "show [FILE or DIR]...",
		Short: "List certificates with their names and expiry (default: those in " + defaultCertDir + ")",
		RunE: func(cmd *cobra.Command, paths []string) error {
			if len(paths) == 0 {
				paths = []string{defaultCertDir}
			}
			table := "FILE\tUSE\tNAMES\tEXPIRES\n"
			for _, path := range paths {
				found, err := certs.Find(path)
				if err != nil {
					return err
				}
				if len(found) == 0 {
					return errors.New(path + " holds no certificate in PEM")
				}
				for _, f := range found {
					table += fmt.Sprintf("%s\t%s\t%s\t%s\n", f.File, f.Use(), escapedName(strings.Join(f.Names(), ", ")), expiryText(f.Cert.NotAfter, time.Now()))
				}
			}
			_, err := io.WriteString(cmd.OutOrStdout(), cli.Aligned(table))
			return err
		},
	}
}

// escapedName escapes the control characters of a name from a certificate.
func escapedName(name string) string {
	quoted := strconv.Quote(name)
	return quoted[1 : len(quoted)-1]
}

func expiryText(until, now time.Time) string {
	date := until.UTC().Format(time.DateOnly)
	switch left := until.Sub(now); {
	case left < 0:
		return date + " (EXPIRED)"
	case left < 48*time.Hour:
		return fmt.Sprintf("%s (in %s)", date, strings.TrimSuffix(left.Round(time.Minute).String(), "0s"))
	default:
		return fmt.Sprintf("%s (in %d days)", date, left/(24*time.Hour))
	}
}
