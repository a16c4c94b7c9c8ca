package main

import (
	"context"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"io"
	"io/fs"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/rondokv/rondo/bench"
	"github.com/rondokv/rondo/bench/benchreport"
	"github.com/rondokv/rondo/bench/rival"
)

type config struct {
	rival.Options
	chosen                 string
	rondo, tools           string // absolute, because each server has its own working directory
	results, page, tempDir string
	commit                 string
	failoverOnly           bool
}

// system adds the programs that a system needs.
type system struct {
	rival.System
	programs []string
}

// systems returns all systems in the order of the tables.
func (c config) systems() []system {
	return []system{
		rondoSystem(c.rondo, c.commit), redisSystem(c.tools, false), redisSystem(c.tools, true),
		etcdSystem(c.tools), mongoSystem(c.tools), cassandraSystem(c.tools),
	}
}

// shortWarmUp is the longest warm-up of a system without a JIT compiler.
const shortWarmUp = time.Minute

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM, syscall.SIGHUP)
	c, err := parseFlags()
	if err == nil {
		err = c.run(ctx)
	}
	stop()
	if err != nil {
		fmt.Fprintln(os.Stderr, "peers:", err)
		os.Exit(1)
	}
}

func parseFlags() (c config, err error) {
	c.Options = rival.DefaultOptions()
	flag.StringVar(&c.chosen, "systems", strings.Join(names(c.systems()), ","), `the systems to measure; "none" only reports the saved results`)
	flag.StringVar(&c.rondo, "rondo", "bin/rondo", "the rondo to measure")
	flag.StringVar(&c.commit, "commit", "", "the commit of that rondo, for the page")
	flag.StringVar(&c.tools, "tools", "bin/peers", `the directory that ".ci/tools peers" has filled`)
	flag.StringVar(&c.results, "results", "bin/peers/results", "the directory of the saved results")
	flag.StringVar(&c.page, "page", "", "a Markdown page that gets the tables and the charts")
	flag.StringVar(&c.tempDir, "temp-dir", os.TempDir(), "the directory for the servers' data")
	flag.Int64Var(&c.Keys, "keys", c.Keys, "the number of keys")
	flag.IntVar(&c.Rounds, "rounds", c.Rounds, "the number of rounds")
	flag.DurationVar(&c.Turn, "turn", c.Turn, "the time of each of a round's four steps")
	flag.DurationVar(&c.WarmUp, "warm-up", 0, fmt.Sprintf("the longest warm-up (default %s, and %s for Cassandra)", shortWarmUp, cassandraWarmUp))
	flag.Int64Var(&c.KillWrites, "kill-writes", c.KillWrites, "the number of writes in each failure test")
	flag.BoolVar(&c.failoverOnly, "failover-only", false, "run and report only the failure tests: kill and freeze")
	flag.Parse()
	if flag.NArg() > 0 {
		return c, fmt.Errorf("unexpected argument %q; choose systems with --systems", flag.Arg(0))
	}
	c.rondo, err = filepath.Abs(c.rondo)
	if err != nil {
		return c, err
	}
	c.tools, err = filepath.Abs(c.tools)
	return c, errors.Join(err, c.Validate())
}

func names(systems []system) (all []string) {
	for _, s := range systems {
		all = append(all, s.Name)
	}
	return all
}

// choose returns the systems of the command line, if all their programs are installed.
func (c config) choose() (chosen []system, _ error) {
	if c.chosen == "none" {
		return nil, nil
	}
	all := c.systems()
	for name := range strings.SplitSeq(c.chosen, ",") {
		i := slices.Index(names(all), name)
		if i < 0 {
			return nil, fmt.Errorf("unknown system %q; choose from %s", name, strings.Join(names(all), ", "))
		}
		for _, program := range all[i].programs {
			if _, err := exec.LookPath(program); err != nil {
				return nil, fmt.Errorf(`%s needs %s, which is missing; run "make build tools-peers"`, name, program)
			}
		}
		chosen = append(chosen, all[i])
	}
	return chosen, nil
}

// run continues after a system has failed, but then leaves the page unchanged.
func (c config) run(ctx context.Context) error {
	chosen, err := c.choose()
	if err != nil {
		return err
	}
	var page benchreport.Page
	if c.page != "" {
		page, err = benchreport.NewPage(c.page)
	}
	if err = errors.Join(err, os.MkdirAll(c.results, 0o755)); err != nil {
		return err
	}
	var failed []system
	for _, s := range chosen {
		err := c.measure(ctx, s)
		if ctx.Err() != nil {
			return errors.New("interrupted; the results of the finished systems are saved")
		}
		if err != nil {
			fmt.Fprintf(os.Stderr, "%s has failed: %v\n", s.Name, err)
			failed = append(failed, s)
		}
	}
	if len(failed) > 0 {
		return fmt.Errorf("repeat the failed systems with --systems %s; the other results are saved", strings.Join(names(failed), ","))
	}
	var blocks []benchreport.Block
	for _, p := range c.parts() {
		block, err := c.report(p)
		if err != nil {
			return fmt.Errorf("report the results in %s: %w", c.results, err)
		}
		fmt.Print("\n", block.Text)
		blocks = append(blocks, block)
	}
	if c.page == "" {
		return nil
	}
	for _, block := range blocks {
		err = errors.Join(err, page.Write(block))
	}
	return err
}

// part is a measurement with its own saved results and its own block of the page.
type part struct {
	suffix  string // of the result's file
	systems []system
	measure func(context.Context, rival.System, rival.Options, string, io.Writer) (rival.Result, error)
	block   func([]rival.Result) (benchreport.Block, error)
}

func (c config) parts() []part {
	failovers := part{"-failover.json", c.systems(), rival.MeasureFailovers, benchreport.PeersFailoverBlock}
	if c.failoverOnly {
		return []part{failovers}
	}
	withCosts := slices.DeleteFunc(c.systems(), func(s system) bool { return s.FailoverOnly })
	return []part{{"-costs.json", withCosts, rival.Measure, benchreport.PeersBlock}, failovers}
}

func (c config) measure(ctx context.Context, s system) error {
	for _, p := range c.parts() {
		if !slices.Contains(names(p.systems), s.Name) {
			continue
		}
		result, err := p.measure(ctx, s.System, c.Options, c.tempDir, os.Stderr)
		if err == nil {
			err = bench.WriteJSON(c.resultFile(s, p), result)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

func (c config) resultFile(s system, p part) string { return filepath.Join(c.results, s.Name+p.suffix) }

// report reads the saved results of a part.
func (c config) report(p part) (benchreport.Block, error) {
	var results []rival.Result
	for _, s := range p.systems {
		saved, err := os.ReadFile(c.resultFile(s, p))
		if errors.Is(err, fs.ErrNotExist) {
			fmt.Fprintf(os.Stderr, "%s has no saved result, so the table omits it\n", s.Name)
			continue
		}
		var r rival.Result
		if err == nil {
			err = json.Unmarshal(saved, &r)
		}
		if err != nil {
			return benchreport.Block{}, fmt.Errorf("read the result of %s: %w", s.Name, err)
		}
		results = append(results, r)
	}
	return p.block(results)
}
