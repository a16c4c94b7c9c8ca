package clients;

import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import redis.clients.jedis.HostAndPort;
import redis.clients.jedis.JedisPubSub;
import redis.clients.jedis.RedisClient;
import redis.clients.jedis.RedisClusterClient;
import redis.clients.jedis.Response;
import redis.clients.jedis.StreamEntryID;
import redis.clients.jedis.UnifiedJedis;
import redis.clients.jedis.params.SetParams;
import redis.clients.jedis.params.XReadGroupParams;

/** Calls the methods of Jedis whose replies have different shapes. */
public class JedisChecks extends Checks {
    private final UnifiedJedis jedis;

    JedisChecks(String[] args) {
        super(args);
        jedis = cluster ? RedisClusterClient.create(new HostAndPort(host, port)) : RedisClient.create(host, port);
    }

    public static void main(String[] args) {
        run(UnifiedJedis.class, () -> new JedisChecks(args).steps());
    }

    void steps() {
        step("strings", this::strings);
        step("collections", this::collections);
        step("pipeline", this::pipeline);
        step("scan", this::scan);
        if (!cluster) { // the cluster client has no transactions
            step("transaction", this::transaction);
        }
        step("script", this::script);
        step("blocking pop", this::blockingPop);
        step("stream", this::stream);
        step("pub/sub", this::pubSub);
    }

    void strings() {
        want("SET", jedis.set(key("a"), "41", SetParams.setParams().nx().ex(1000)), "OK");
        want("SET NX of an old key", jedis.set(key("a"), "0", SetParams.setParams().nx()), null);
        want("a TTL", jedis.ttl(key("a")) > 0, true);
        want("INCR", jedis.incr(key("a")), 42);
        want("MGET", jedis.mget(key("a"), key("none")), "[42, null]");
        want("DEL", jedis.del(key("a"), key("none")), 1);
    }

    void collections() {
        jedis.hset(key("hash"), Map.of("field", "value"));
        want("HGETALL", jedis.hgetAll(key("hash")), "{field=value}");
        jedis.sadd(key("set"), "member");
        want("SMEMBERS", jedis.smembers(key("set")), "[member]");
        jedis.zadd(key("scores"), Map.of("low", 1.5, "high", 2.0));
        want("the lowest score", jedis.zrangeWithScores(key("scores"), 0, -1).get(0).getScore(), 1.5);
        want("ZPOPMAX", jedis.zpopmax(key("scores")).getElement(), "high");
    }

    void pipeline() {
        List<Response<String>> values;
        try (var pipeline = jedis.pipelined()) {
            keys("pipe", 100).forEach(key -> pipeline.set(key, key));
            values = keys("pipe", 100).stream().map(pipeline::get).toList();
        }
        want("the values", values.stream().map(Response::get).toList(), keys("pipe", 100));
    }

    void scan() {
        var found = new HashSet<String>();
        jedis.scanIteration(7, key("pipe:*")).collect(found);
        want("the number of keys", found.size(), 100);
    }

    void transaction() {
        for (boolean disturbed : List.of(true, false)) {
            try (var transaction = jedis.transaction(false)) {
                transaction.watch(key("watched"));
                if (disturbed) {
                    jedis.set(key("watched"), "41");
                }
                transaction.multi();
                transaction.incr(key("watched"));
                transaction.rpush(key("log"), "raised");
                want("EXEC", transaction.exec(), disturbed ? null : "[42, 1]");
            }
        }
    }

    void script() {
        String digest = jedis.scriptLoad("return {redis.call('incr', KEYS[1]), ARGV[1]}");
        for (String key : keys("script", 10)) {
            want("EVALSHA", jedis.evalsha(digest, List.of(key), List.of("word")), "[1, word]");
        }
    }

    void blockingPop() throws Exception {
        var popper = inBackground(() -> want("BLPOP", jedis.blpop(0, key("queue")), List.of(key("queue"), "job")));
        jedis.rpush(key("queue"), "job");
        popper.get();
    }

    void stream() {
        jedis.xgroupCreate(key("stream"), "group", new StreamEntryID(), true);
        StreamEntryID id = jedis.xadd(key("stream"), StreamEntryID.NEW_ENTRY, Map.of("field", "value"));
        var read = jedis.xreadGroup("group", "consumer", XReadGroupParams.xReadGroupParams(),
                Map.of(key("stream"), StreamEntryID.XREADGROUP_UNDELIVERED_ENTRY));
        want("the entry", read.get(0).getValue().get(0).getFields(), "{field=value}");
        want("XPENDING", jedis.xpending(key("stream"), "group").getTotal(), 1);
        want("XINFO", jedis.xinfoStream(key("stream")).getLastGeneratedId(), id);
        want("XACK", jedis.xack(key("stream"), "group", id), 1);
    }

    void pubSub() {
        var received = new CompletableFuture<String>();
        jedis.subscribe(new JedisPubSub() {
            @Override
            public void onSubscribe(String channel, int subscriptions) {
                jedis.publish(channel, "news");
            }

            @Override
            public void onMessage(String channel, String message) {
                received.complete(message);
                unsubscribe();
            }
        }, key("channel"));
        want("the message", received.getNow(null), "news");
    }
}
