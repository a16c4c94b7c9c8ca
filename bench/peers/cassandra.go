package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log"
	"math"
	"net"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/gocql/gocql"

	"github.com/rondokv/rondo/bench/rival"
)

// cassandraWarmUp is long, because three JIT compilers share the cores with the load.
const cassandraWarmUp = 7 * time.Minute

// cassandraConfig takes the storage formats and the Paxos variant from cassandra_latest.yaml, which Cassandra suggests for new clusters.
// With one fixed token each, all nodes can start at once.
const cassandraConfig = `cluster_name: peers
listen_address: %[1]s
rpc_address: %[1]s
native_transport_port: %[2]d
storage_port: %[3]d
seed_provider: [{class_name: org.apache.cassandra.locator.SimpleSeedProvider, parameters: [{seeds: "%[4]s"}]}]
num_tokens: 1
initial_token: "%[5]d"
auto_bootstrap: false
partitioner: Murmur3Partitioner
endpoint_snitch: SimpleSnitch
commitlog_sync: periodic
commitlog_sync_period: 10000ms
commitlog_disk_access_mode: auto
trickle_fsync: true
key_cache_size: 0MiB
storage_compatibility_mode: NONE
paxos_variant: v2
memtable_allocation_type: offheap_objects
memtable: {configurations: {default: {class_name: TrieMemtable}}}
sstable: {selected_format: bti}
default_compaction: {class_name: UnifiedCompactionStrategy, parameters: {scaling_parameters: T4}}
`

// cassandraLogging replaces logback's default, which logs every debug message.
const cassandraLogging = `<configuration>
  <appender name="out" class="ch.qos.logback.core.ConsoleAppender"><encoder><pattern>%level %msg%n</pattern></encoder></appender>
  <root level="WARN"><appender-ref ref="out"/></root>
</configuration>
`

func cassandraSystem(tools string) system {
	start := func(ctx context.Context, c *rival.Cluster) (rival.Store, error) {
		for i := range rival.Hosts() {
			if err := spawnCassandra(c, i, filepath.Join(tools, "cassandra")); err != nil {
				return nil, err
			}
		}
		var store cassandraStore
		err := c.Await(ctx, func(ctx context.Context) (err error) {
			store.session, err = connectCassandra(c.Port, rival.Hosts())
			return err
		})
		if err != nil {
			return nil, err
		}
		c.OnStop(store.session.Close)
		return store, c.Await(ctx, store.createTable)
	}
	return system{rival.System{Name: "cassandra", Title: "Cassandra", WarmUp: cassandraWarmUp, JIT: true, Start: start, Avoid: cassandraAvoid}, []string{"java"}}
}

func cassandraAvoid(c *rival.Cluster, host string) (rival.Writer, error) {
	session, err := connectCassandra(c.Port, rival.HostsExcept(host))
	if err != nil {
		return nil, err
	}
	c.OnStop(session.Close)
	return cassandraStore{session}, nil
}

func spawnCassandra(c *rival.Cluster, node int, jars string) error {
	agents, _ := filepath.Glob(filepath.Join(jars, "jamm-*.jar")) // a bad pattern finds nothing
	if len(agents) != 1 {
		return fmt.Errorf(`%s lacks Cassandra's jars; run "make tools-peers"`, jars)
	}
	host := rival.Hosts()[node]
	dir, token := c.Dir(host), int64(node-1)*(math.MaxUint64/3)
	config, logging := filepath.Join(dir, "cassandra.yaml"), filepath.Join(dir, "logback.xml")
	text := fmt.Appendf(nil, cassandraConfig, host, c.Port, c.SecondPort, strings.Join(rival.Addrs(c.SecondPort), ","), token)
	if err := errors.Join(os.WriteFile(config, text, 0o644), os.WriteFile(logging, []byte(cassandraLogging), 0o644)); err != nil {
		return err
	}
	return c.Spawn(host, "java", append(javaOptions(), "-javaagent:"+agents[0], "-cp", filepath.Join(jars, "*"),
		"-Dlogback.configurationFile="+logging, "-Dcassandra.config=file://"+config, "-Dcassandra.storagedir="+dir,
		"-Dcassandra-foreground=yes", "-Dcassandra.skip_wait_for_gossip_to_settle=0", "org.apache.cassandra.service.CassandraDaemon")...)
}

// javaOptions has the collector's settings and Netty's switch from Cassandra's jvm17-server.options. Its jars do not contain that file.
func javaOptions() []string {
	options := strings.Fields(`-Xms2g -Xmx2g -XX:+PerfDisableSharedMem -Dio.netty.tryReflectionSetAccessible=true
		-XX:+UseG1GC -XX:+ParallelRefProcEnabled -XX:MaxTenuringThreshold=2 -XX:G1HeapRegionSize=16m
		-XX:+UnlockExperimentalVMOptions -XX:G1NewSizePercent=50
		-XX:G1RSetUpdatingPauseTimePercent=5 -XX:MaxGCPauseMillis=300 -XX:InitiatingHeapOccupancyPercent=70`)
	for module, packages := range map[string]string{
		"java.base": `java.io java.lang java.lang.module java.lang.reflect java.math java.net java.nio java.util java.util.concurrent
			java.util.concurrent.atomic jdk.internal.loader jdk.internal.math jdk.internal.misc jdk.internal.module jdk.internal.ref
			jdk.internal.reflect jdk.internal.util.jar sun.nio.ch`,
		"java.rmi":       "sun.rmi.registry sun.rmi.server",
		"jdk.management": "com.sun.management.internal",
	} {
		for name := range strings.FieldsSeq(packages) {
			options = append(options, "--add-opens="+module+"/"+name+"=ALL-UNNAMED")
		}
	}
	return options
}

// connectCassandra fails until all nodes listen, because the driver would ignore a late node for a minute.
func connectCassandra(port int, hosts []string) (*gocql.Session, error) {
	for _, addr := range rival.Addrs(port) {
		conn, err := net.DialTimeout("tcp", addr, time.Second)
		if err != nil {
			return nil, err
		}
		_ = conn.Close()
	}
	o := gocql.NewCluster(hosts...)
	o.HostFilter = gocql.WhiteListHostFilter(hosts...)
	o.Port, o.Consistency, o.Logger = port, gocql.Quorum, log.New(io.Discard, "", 0)
	o.RetryPolicy = &gocql.SimpleRetryPolicy{NumRetries: 2}         // on the other nodes
	o.PoolConfig.HostSelectionPolicy = gocql.RoundRobinHostPolicy() // every node has every key
	return o.CreateSession()
}

type cassandraStore struct{ session *gocql.Session }

// createTable succeeds when all three replicas have the table and take a write.
func (c cassandraStore) createTable(ctx context.Context) error {
	var peers int
	err := c.query(ctx, `SELECT count(*) FROM system.peers_v2`).Scan(&peers)
	if err != nil {
		return err
	}
	if peers != 2 {
		return fmt.Errorf("a node knows %d other nodes", peers)
	}
	for _, statement := range []string{
		`CREATE KEYSPACE IF NOT EXISTS peers WITH replication = {'class': 'SimpleStrategy', 'replication_factor': 3}`,
		`CREATE TABLE IF NOT EXISTS peers.kv (k text PRIMARY KEY, v blob, n bigint)`,
		`INSERT INTO peers.kv (k) VALUES ('ready')`,
	} {
		err := c.query(ctx, statement).Consistency(gocql.All).Exec()
		if err != nil {
			return err
		}
	}
	return nil
}

func (c cassandraStore) query(ctx context.Context, statement string, values ...any) *gocql.Query {
	return c.session.Query(statement, values...).WithContext(ctx)
}

func (c cassandraStore) Get(ctx context.Context, key string) (value []byte, _ error) {
	err := c.query(ctx, `SELECT v FROM peers.kv WHERE k = ?`, key).Idempotent(true).Scan(&value)
	if errors.Is(err, gocql.ErrNotFound) {
		return nil, nil
	}
	return value, err
}

func (c cassandraStore) Set(ctx context.Context, key string, value []byte) error {
	return c.query(ctx, `INSERT INTO peers.kv (k, v) VALUES (?, ?)`, key, value).Idempotent(true).Exec()
}

// Increment needs a lightweight transaction, because an update of a counter column does not return the value.
func (c cassandraStore) Increment(ctx context.Context, key string) (int64, error) {
	for {
		var old *int64
		err := c.query(ctx, `SELECT n FROM peers.kv WHERE k = ?`, key).Idempotent(true).Scan(&old)
		if err != nil && !errors.Is(err, gocql.ErrNotFound) {
			return 0, err
		}
		sum := int64(1)
		if old != nil {
			sum += *old
		}
		// The driver would also repeat a transaction that has timed out.
		applied, err := c.query(ctx, `UPDATE peers.kv SET n = ? WHERE k = ? IF n = ?`, sum, key, old).RetryPolicy(nil).MapScanCAS(map[string]any{})
		if err != nil || applied {
			return sum, err
		}
	}
}

// Leader returns the node that coordinates this query. Each node coordinates a third of the requests.
func (c cassandraStore) Leader(ctx context.Context) (host string, _ error) {
	err := c.query(ctx, `SELECT rpc_address FROM system.local`).Scan(&host)
	return host, err
}

func (c cassandraStore) Version(ctx context.Context) (string, error) {
	var version string
	err := c.query(ctx, `SELECT release_version FROM system.local`).Scan(&version)
	return "Cassandra " + version, err
}
