package main

import (
	"cmp"
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"log"
	"math"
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
	simulator string // package
	out       io.Writer

	first, seeds             uint64
	parallel                 int
	limit, total             time.Duration // for one process, and for all trials
	only                     []string
	stories, separate, apply bool
}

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
	f.Uint64Var(&o.first, "seed", 1, "the first seed of each search; it also shuffles the mutants")
	f.Uint64Var(&o.seeds, "seeds", 1000, "how many seeds a search simulates before the mutant has survived")
	f.IntVar(&o.parallel, "parallel", runtime.GOMAXPROCS(0), "how many mutants are tried at once")
	f.DurationVar(&o.limit, "limit", 10*time.Minute, "how long one seed or story may take")
	f.DurationVar(&o.total, "for", 0, "stop so long after the builds; unfinished mutants are no failure")
	only := f.String("only", "", "try only these mutants, separated by commas")
	commons := f.Int("common", 0, "try only so many of the ten mutants that many seeds catch")
	f.BoolVar(&o.stories, "stories", false, "try only the mutants that name a story")
	f.BoolVar(&o.separate, "separate", false, "build each mutant by itself, from the plain patch (slow)")
	f.BoolVar(&o.apply, "apply", false, "write the mutant of -only to the working tree, and run nothing")
	if err := f.Parse(args); err != nil {
		return o, err
	}
	switch {
	case f.NArg() > 0:
		return o, fmt.Errorf("what is %q?", f.Arg(0))
	case o.first < 1 || o.parallel < 1:
		return o, errors.New("-seed and -parallel must be at least 1")
	case *commons < 0 || *commons > len(common()):
		return o, fmt.Errorf("there are %d common mutants", len(common()))
	case *commons > 0 && *only != "" || o.stories && (*commons > 0 || *only != ""):
		return o, errors.New("choose one of -common, -only and -stories")
	case o.apply && (*only == "" || strings.Contains(*only, ",")):
		return o, errors.New("-apply needs -only with one mutant")
	case *commons > 0:
		o.only, o.seeds = common()[:*commons], min(o.seeds, commonSeeds)
	case *only != "":
		o.only = strings.Split(*only, ",")
	}
	root, err := goCommand(ctx, ".", "list", "-m", "-f", "{{.Dir}}")
	if err != nil {
		return o, err
	}
	o.root = strings.TrimSpace(string(root))
	o.patches = filepath.Join(o.root, "tool", "mutants", "testdata")
	o.simulator, o.out = "tool/sim", os.Stdout
	return o, nil
}

// run does what the options say.
func run(ctx context.Context, o options) (err error) {
	all, err := readPatches(o.patches)
	if err != nil {
		return err
	}
	chosen, err := o.choose(all)
	if err != nil {
		return err
	}
	if o.apply {
		return chosen[0].write(o.root)
	}
	work, err := os.MkdirTemp("", "mutants-*")
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(work)) }()
	mutants, err := buildMutants(ctx, o, work, all, chosen)
	if err != nil {
		return err
	}
	trials, cancel := context.WithTimeout(ctx, cmp.Or(o.total, math.MaxInt64))
	defer cancel()
	c := campaign{options: o, runner: &runner{root: o.root, limit: o.limit}, log: log.New(o.out, "", 0)}
	verdict := c.summarize(mutants, c.run(trials, mutants))
	return errors.Join(verdict, context.Cause(ctx))
}
