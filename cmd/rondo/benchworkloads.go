package main

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/rondokv/rondo/bench"
)

// workloadFlags are the flags with which rondo bench cluster measures application workloads instead of single commands.
type workloadFlags struct {
	names []string
	delay time.Duration
}

func (w *workloadFlags) addFlags(cmd *cobra.Command) {
	f := cmd.Flags()
	f.StringSliceVar(&w.names, "workloads", nil, "measure application workloads: all, or some of "+strings.Join(bench.Workloads(), ", "))
	f.DurationVar(&w.delay, "delay", bench.DefaultWorkloadOptions().Delay, "round trip between nodes in the second part of --workloads; 0 skips that part")
}

func (w *workloadFlags) measure(cmd *cobra.Command, cluster bench.ClusterOptions, page benchPage) error {
	if len(w.names) == 0 {
		return errors.New("--delay needs --workloads, such as --workloads all")
	}
	for _, name := range []string{"only", "levels", "pipelines", "driver"} {
		if cmd.Flags().Changed(name) {
			return fmt.Errorf("--%s cannot be combined with --workloads", name)
		}
	}
	o := bench.WorkloadOptions{ClusterOptions: cluster, Delay: w.delay}
	if !slices.Equal(w.names, []string{"all"}) {
		o.Only = w.names
	}
	if !cmd.Flags().Changed("keys") {
		o.Keys = bench.DefaultWorkloadOptions().Keys
	}
	standard := o.Redis != "" && o.Against == "" && len(o.Only) == 0 && len(o.RondoArgs) == 0 && o.Delay > 0
	page, err := page.forTable(cmd, fmt.Sprintf("workloads %d", o.Nodes), standard)
	if err != nil {
		return err
	}
	r, err := bench.MeasureWorkloads(cmd.Context(), o, cmd.OutOrStdout())
	if err != nil {
		return err
	}
	rondo := &r.Systems[len(r.Systems)-1]
	rondo.Version = page.version(rondo.Version)
	return page.write(r.Markdown())
}
