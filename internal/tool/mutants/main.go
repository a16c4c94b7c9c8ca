package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"log"
	"os"
	"os/signal"
	"path/filepath"
	"runtime"
	"strings"
	"syscall"
	"time"
)

// options are the command line, and the places that the command uses.
type options struct {
	root      string // of the module
	patches   string // directory
	manual    string // document with the tables
	journal   string // file
	simulator string // package
	out       io.Writer

	first, seeds                             uint64
	parallel                                 int
	limit                                    time.Duration
	only                                     []string
	commit                                   string
	quick, search, separate, record, refresh bool
}

const defaultSeeds = 2000

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	o, err := parse(ctx, os.Args[1:])
	if err == nil {
		err = run(ctx, o)
	}
	if err != nil && !errors.Is(err, flag.ErrHelp) {
		fmt.Fprintln(os.Stderr, "mutants:", err)
		stop()
		os.Exit(1)
	}
}

func parse(ctx context.Context, args []string) (o options, err error) {
	f := flag.NewFlagSet("mutants", flag.ContinueOnError)
	f.Uint64Var(&o.first, "seed", 1, "the first seed of a search")
	f.Uint64Var(&o.seeds, "seeds", defaultSeeds, "how many seeds a search tries")
	f.IntVar(&o.parallel, "parallel", runtime.GOMAXPROCS(0), "how many mutants are tried at once")
	f.DurationVar(&o.limit, "limit", 10*time.Minute, "how long one seed or story may take")
	only := f.String("only", "", "try only these mutants, separated by commas")
	f.BoolVar(&o.quick, "quick", false, "try a sample that depends on the commit, and tolerate stale seeds")
	f.StringVar(&o.commit, "commit", "", "the commit hash that chooses the sample of -quick (default: HEAD)")
	f.BoolVar(&o.search, "search", false, "also search for a seed if the mutant has a story")
	f.BoolVar(&o.separate, "separate", false, "build each mutant by itself, from the plain patch (slow)")
	f.BoolVar(&o.record, "record", false, "write the catches to internal/tool/mutants/README.md")
	f.BoolVar(&o.refresh, "refresh", false, "update the line numbers and context of the patches, and run nothing")
	if err := f.Parse(args); err != nil {
		return o, err
	}
	switch {
	case f.NArg() > 0:
		return o, fmt.Errorf("what is %q?", f.Arg(0))
	case o.first < 1 || o.parallel < 1:
		return o, errors.New("-seed and -parallel must be at least 1")
	case o.quick && (o.record || o.search || *only != ""):
		return o, errors.New("-quick cannot be combined with -record, -search or -only")
	}
	if *only != "" {
		o.only = strings.Split(*only, ",")
	}
	root, err := output(ctx, ".", nil, "go", "list", "-m", "-f", "{{.Dir}}")
	if err != nil {
		return o, err
	}
	o.root = strings.TrimSpace(string(root))
	o.patches = filepath.Join(o.root, "internal", "tool", "mutants", "testdata")
	o.manual = filepath.Join(o.root, "internal", "tool", "mutants", "README.md")
	o.journal = filepath.Join(o.root, "bin", "mutants.journal")
	o.simulator, o.out = "internal/tool/sim", os.Stdout
	if o.quick && o.commit == "" {
		o.commit = currentCommit(ctx, o.root)
	}
	return o, nil
}

// run does what the options say.
func run(ctx context.Context, o options) (err error) {
	all, err := readPatches(o.patches)
	if err != nil {
		return err
	}
	work, err := os.MkdirTemp("", "mutants-*")
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(work)) }()
	if o.quick {
		fmt.Fprintf(o.out, "mutants -quick -commit %s\n", o.commit)
		o.only, o.journal = sample(all, o.commit), filepath.Join(work, "journal")
	}
	chosen, err := choose(all, o.only)
	if err != nil {
		return err
	}
	if o.refresh {
		return refresh(ctx, o, work, chosen)
	}
	mutants, err := buildMutants(ctx, o, work, all, chosen)
	if err != nil {
		return err
	}
	err = try(ctx, o, all, mutants)
	if err == nil && len(o.only) == 0 {
		return os.Remove(o.journal) // nothing is left to resume
	}
	return err
}

// try runs the trials of the mutants, and with -record updates the manual, which lists all patches.
func try(ctx context.Context, o options, all []*patch, mutants []mutant) error {
	recorded, err := readSeeds(o.manual)
	if err != nil {
		return err
	}
	j, err := openJournal(o.journal)
	if err != nil {
		return fmt.Errorf("open journal: %w", err)
	}
	c := campaign{options: o, runner: &runner{root: o.root, limit: o.limit, journal: j}, recorded: recorded, log: log.New(o.out, "", 0)}
	results := c.run(ctx, mutants)
	if err := j.close(); err != nil {
		return fmt.Errorf("close journal: %w", err)
	}
	if ctx.Err() != nil {
		return fmt.Errorf("%w; run the command again to resume", context.Cause(ctx))
	}
	verdict := c.summarize(mutants, results)
	if !o.record {
		return verdict
	}
	for i, r := range results {
		if r.outcome == caught {
			recorded[mutants[i].name] = r.catch
		}
	}
	return errors.Join(verdict, writeTables(o.manual, all, recorded))
}
