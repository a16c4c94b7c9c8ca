package main

import (
	"context"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"github.com/rondokv/rondo/cmd/rondo/cli"
	"github.com/rondokv/rondo/migrate/endpoint"
)

// endpointFlags holds the flags for the password and TLS of one server.
type endpointFlags struct {
	options  endpoint.Options
	variable string // holds the password
	role     string
}

// bind adds the flags. A command that talks to two servers gives the second a prefix, such as "to": its flags are then --to-cacert and so
// on, and its variable is RONDO_TO_PASSWORD. Without a prefix the variable is REDISCLI_AUTH. role names the server in messages.
func (f *endpointFlags) bind(cmd *cobra.Command, prefix, role string) {
	f.role, f.variable = role, "REDISCLI_AUTH"
	if prefix != "" {
		f.variable = "RONDO_" + strings.ToUpper(prefix) + "_PASSWORD"
		prefix += "-"
	}
	flags := cmd.Flags()
	flags.StringVar(&f.options.Password, prefix+"password", "", "password of the "+role+", if its URL has none (or "+f.variable+")")
	flags.StringVar(&f.options.PasswordFile, prefix+"password-file", "", "file with the password of the "+role+", which is read for each connection")
	cmd.MarkFlagsMutuallyExclusive(prefix+"password", prefix+"password-file")
	flags.StringVar(&f.options.CA, prefix+"cacert", "", "PEM file of the authority that signed the "+role+"'s certificate (default: the system's)")
	flags.StringVar(&f.options.Cert, prefix+"cert", "", "PEM file of a client certificate for the "+role)
	flags.StringVar(&f.options.Key, prefix+"key", "", "PEM file of the private key of --"+prefix+"cert")
	flags.BoolVar(&f.options.Insecure, prefix+"insecure", false, "do not verify the "+role+"'s certificate")
}

// parse returns the endpoint of a URL with the flags.
func (f *endpointFlags) parse(p cli.Process, url string) (endpoint.Endpoint, error) {
	o := f.options
	if o.Password == "" {
		o.Password = p.Variable(f.variable)
	}
	e, err := endpoint.Parse(url, o)
	if err != nil {
		return e, fmt.Errorf("the %s: %w", f.role, err)
	}
	return e, nil
}

// open connects to the server at a URL. The caller closes it.
func (f *endpointFlags) open(ctx context.Context, p cli.Process, url string) (*endpoint.Server, error) {
	e, err := f.parse(p, url)
	if err != nil {
		return nil, err
	}
	s, err := endpoint.Open(ctx, e)
	if err != nil {
		return nil, fmt.Errorf("connect to the %s: %w", f.role, err)
	}
	return s, nil
}
