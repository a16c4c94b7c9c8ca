package main

import (
	"context"
	"fmt"

	"github.com/rondokv/rondo/cmd/rondo/cli"
	"github.com/rondokv/rondo/cmd/rondo/dropin"
	"github.com/rondokv/rondo/conf"
)

const redisServerHelp = `Usage: redis-server [REDIS.CONF] [--DIRECTIVE VALUE...]

Run a Rondo node with the configuration of a Redis server. The first start imports Redis's dump.rdb or append-only files.
RONDO_ variables add Rondo's own settings. See docs/replace-redis.md.`

// readyText is what Testcontainers and scripts wait for. Some of them expect the asterisk of Redis's log.
const readyText = "* Ready to accept connections"

// runRedisServer executes a command line of redis-server, and returns the exit status.
func runRedisServer(ctx context.Context, args []string, image *dropin.Image, p cli.Process) int {
	if len(args) == 1 {
		switch args[0] {
		case "-v", "--version":
			return run(ctx, []string{"version"}, p)
		case "-h", "--help":
			_, _ = fmt.Fprintln(p.Out, redisServerHelp) // there is nowhere to report a closed stdout
			return 0
		}
	}
	outliveReaders()
	say := func(text string) { _, _ = fmt.Fprintln(p.Err, "rondo:", text) }
	plan, err := dropin.NewPlan(args, p.Env, image, say)
	if err == nil {
		err = plan.Prepare(ctx)
	}
	if err != nil {
		return cli.PrintError(p.Err, "rondo", err)
	}
	o := serveOptions{reload: reloader(plan.Flags, plan.Settings, p.Env), openPorts: plan.OpenPorts, readyLine: readyText}
	if plan.Settings.LogFormat == conf.LogJSON {
		o.readyLine = fmt.Sprintf(`{"level":"INFO","msg":%q}`, readyText)
	}
	return runNode(ctx, plan.Settings, o, p)
}
