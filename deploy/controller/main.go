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

	"github.com/rondokv/rondo/deploy/controller/internal/admin"
	"github.com/rondokv/rondo/deploy/controller/internal/decide"
	"github.com/rondokv/rondo/deploy/controller/internal/kube"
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
	f, auto := flag.NewFlagSet("rondo-controller", flag.ExitOnError), &o.policy.Autoscaling
	f.StringVar(&o.namespace, "namespace", "", "the namespace of the StatefulSet")
	f.StringVar(&o.admin.Set, "statefulset", "", "the name of the StatefulSet")
	f.StringVar(&o.admin.PasswordFile, "password-file", "", "the file with the nodes' requirepass")
	f.StringVar(&o.admin.CAFile, "cacert", "", "the authority of the admin ports' certificate; turns TLS on")
	f.DurationVar(&o.policy.DNSCache, "dns-cache", 30*time.Second, "how long clients can get a pod's previous address from DNS")
	f.IntVar(&auto.Min, "min-replicas", decide.MinSize, "the fewest pods under autoscaling")
	f.IntVar(&auto.Max, "max-replicas", 0, "the most pods under autoscaling; 0 turns autoscaling off")
	f.DurationVar(&auto.GrowAfter, "grow-after", time.Minute, "how long the advice must ask for more nodes")
	f.DurationVar(&auto.ShrinkAfter, "shrink-after", 10*time.Minute, "how long the advice must ask for fewer nodes")
	_ = f.Parse(args) // it exits on an error
	switch {
	case f.NArg() > 0:
		return o, fmt.Errorf("%q is no flag: see --help", f.Arg(0))
	case o.namespace == "" || o.admin.Set == "" || o.admin.PasswordFile == "":
		return o, errors.New("--namespace, --statefulset and --password-file are required")
	case auto.On() && (auto.Min < decide.MinSize || auto.Min > auto.Max):
		return o, fmt.Errorf("--min-replicas must be at least %d, and at most --max-replicas", decide.MinSize)
	}
	o.admin.Domain, o.admin.Port = o.admin.Set+"-nodes."+o.namespace+".svc", admin.Port
	return o, nil
}
