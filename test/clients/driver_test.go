//go:build blackbox

package clients

import (
	"context"
	"testing"

	redigo "github.com/gomodule/redigo/redis"
	"github.com/redis/go-redis/v9"
	"github.com/redis/rueidis"

	"github.com/rondokv/rondo/test/harness"
)

// driver is a connected client with its library's default settings.
type driver struct {
	version string
	// run sends commands as one pipeline, and returns their replies or the first error.
	run func(ctx context.Context, commands [][]string) ([]int64, error)
}

// library is a client library that can run a load.
type library struct {
	name    string
	connect connector
	serial  bool // it runs one pipeline at a time
	// oneClient leaves out the client with hot keys, for a library whose process takes much CPU time.
	oneClient bool
	// alone gives the library a cluster of its own. Nodes tell clients apart by their IP address, which all clients of a test share.
	alone bool
	// keepsAway lists the keys with which the library does not move back to a returned node within a minute.
	keepsAway []keyChoice
	// excused lists the phases in which the library may lose or reorder one pipeline for each worker, because it was just seen to do so on Redis Cluster.
	excused []string
	// scatters says that the library spreads a pipeline over random nodes while its map names a stopped node. Rondo fails such pipelines.
	scatters bool
	// ignoresMoved says that MOVED fails a pipeline of the library, as was just seen on Redis Cluster.
	ignoresMoved bool
}

// connector connects a client, which is closed with the test.
type connector func(t *testing.T, port Port, seeds []string) driver

func goRedisDriver(t *testing.T, port Port, seeds []string) driver {
	c := redis.NewUniversalClient(&redis.UniversalOptions{Addrs: seeds, IsClusterMode: port == Cluster})
	t.Cleanup(func() { _ = c.Close() })
	return driver{redis.Version(), func(ctx context.Context, commands [][]string) ([]int64, error) {
		pipeline := c.Pipeline()
		var results []*redis.Cmd
		for _, command := range commands {
			results = append(results, pipeline.Do(ctx, arguments(command)...))
		}
		if _, err := pipeline.Exec(ctx); err != nil {
			return nil, err
		}
		return integers(results, (*redis.Cmd).Int64)
	}}
}

func rueidisDriver(t *testing.T, _ Port, seeds []string) driver {
	c, err := rueidis.NewClient(rueidis.ClientOption{InitAddress: seeds})
	harness.Must(t, err)
	t.Cleanup(c.Close)
	return driver{moduleVersion("github.com/redis/rueidis"), func(ctx context.Context, commands [][]string) ([]int64, error) {
		var pipeline rueidis.Commands
		for _, command := range commands {
			pipeline = append(pipeline, c.B().Arbitrary(command[0]).Keys(command[1]).Args(command[2:]...).Build())
		}
		return integers(c.DoMulti(ctx, pipeline...), rueidis.RedisResult.AsInt64)
	}}
}

func redigoDriver(t *testing.T, _ Port, seeds []string) driver {
	pool := &redigo.Pool{Dial: func() (redigo.Conn, error) { return redigo.Dial("tcp", seeds[0]) }}
	t.Cleanup(func() { _ = pool.Close() })
	return driver{moduleVersion("github.com/gomodule/redigo"), func(ctx context.Context, commands [][]string) ([]int64, error) {
		c := pool.Get()
		defer c.Close()
		for _, command := range commands {
			if err := c.Send(command[0], arguments(command[1:])...); err != nil {
				return nil, err
			}
		}
		return redigo.Int64s(redigo.DoContext(c, ctx, ""))
	}}
}

func arguments(words []string) (args []any) {
	for _, word := range words {
		args = append(args, word)
	}
	return args
}

// integers converts a library's results, or returns their first error.
func integers[R any](results []R, convert func(R) (int64, error)) (replies []int64, _ error) {
	for _, result := range results {
		reply, err := convert(result)
		if err != nil {
			return nil, err
		}
		replies = append(replies, reply)
	}
	return replies, nil
}
