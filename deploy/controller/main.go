package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"log/slog"
	"os"
	"os/signal"
	"sync"
	"syscall"
	"time"

	"k8s.io/client-go/rest"

	"github.com/rondokv/rondo/deploy/controller/admin"
	"github.com/rondokv/rondo/deploy/controller/decide"
	"github.com/rondokv/rondo/deploy/controller/kube"
)

type options struct {
	namespace string
	admin     admin.Client
	policy    decide.Policy
}

func main() {
	if err := run(); err != nil {
		fmt.Fprintln(os.Stderr, "rondo-controller:", err)
		os.Exit(1)
	}
}

func run() error {
	o, err := parseFlags(os.Args[1:])
	if err != nil {
		return err
	}
	config, err := rest.InClusterConfig()
	if err != nil {
		return fmt.Errorf("this program runs only in a pod, which the Helm chart creates: %w", err)
	}
	api, err := kube.New(config, o.namespace, o.admin.Set)
	if err != nil {
		return err
	}
	var watching sync.WaitGroup
	defer watching.Wait()
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	watching.Go(func() { api.Watch(ctx) })
	c := controller{api: api, admin: o.admin, policy: o.policy, log: slog.New(slog.NewTextHandler(os.Stderr, nil))}
	c.run(ctx)
	return nil
}

func parseFlags(args []string) (o options, err error) {
	f := flag.NewFlagSet("rondo-controller", flag.ExitOnError)
	f.StringVar(&o.namespace, "namespace", "", "the namespace of the StatefulSet")
	f.StringVar(&o.admin.Set, "statefulset", "", "the name of the StatefulSet")
	f.StringVar(&o.admin.PasswordFile, "password-file", "", "the file with the nodes' requirepass")
	f.StringVar(&o.admin.CAFile, "cacert", "", "the authority of the admin ports' certificate; turns TLS on")
	f.StringVar(&o.admin.CertFile, "cert", "", "a client certificate for the admin ports")
	f.StringVar(&o.admin.KeyFile, "key", "", "the private key of --cert")
	f.DurationVar(&o.policy.DNSCache, "dns-cache", 30*time.Second, "how long clients can get a pod's previous address from DNS")
	_ = f.Parse(args) // it exits on an error
	switch {
	case f.NArg() > 0:
		return o, fmt.Errorf("%q is no flag: see --help", f.Arg(0))
	case o.namespace == "" || o.admin.Set == "" || o.admin.PasswordFile == "":
		return o, errors.New("--namespace, --statefulset and --password-file are required")
	}
	o.admin.Domain, o.admin.Port = o.admin.Set+"-nodes."+o.namespace+".svc", admin.Port
	// A leave that has timed out is safe to repeat.
	o.admin.DialTimeout, o.admin.RequestTimeout = time.Second, 6*time.Second
	return o, nil
}
