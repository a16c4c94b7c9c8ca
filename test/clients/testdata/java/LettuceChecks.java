package clients;

import io.lettuce.core.Consumer;
import io.lettuce.core.RedisClient;
import io.lettuce.core.ScanArgs;
import io.lettuce.core.ScanIterator;
import io.lettuce.core.ScriptOutputType;
import io.lettuce.core.SetArgs;
import io.lettuce.core.XGroupCreateArgs;
import io.lettuce.core.XReadArgs.StreamOffset;
import io.lettuce.core.cluster.RedisClusterClient;
import io.lettuce.core.cluster.api.async.RedisClusterAsyncCommands;
import io.lettuce.core.cluster.api.sync.RedisClusterCommands;
import io.lettuce.core.pubsub.RedisPubSubAdapter;
import io.lettuce.core.pubsub.StatefulRedisPubSubConnection;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;

/** Calls the methods of Lettuce whose replies have different shapes. Lettuce speaks RESP3. */
public class LettuceChecks extends Checks {
    private final RedisClusterCommands<String, String> redis;
    /** Has a connection of its own. */
    private final RedisClusterAsyncCommands<String, String> async;
    private final StatefulRedisPubSubConnection<String, String> subscriber;

    LettuceChecks(String[] args) {
        super(args);
        if (cluster) {
            var client = RedisClusterClient.create(url());
            redis = client.connect().sync();
            async = client.connect().async();
            subscriber = client.connectPubSub();
        } else {
            var client = RedisClient.create(url());
            redis = client.connect().sync();
            async = client.connect().async();
            subscriber = client.connectPubSub();
        }
    }

    public static void main(String[] args) {
        run(RedisClient.class, () -> new LettuceChecks(args).steps());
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
        want("SET", redis.set(key("a"), "41", SetArgs.Builder.nx().ex(1000)), "OK");
        want("SET NX of an old key", redis.set(key("a"), "0", SetArgs.Builder.nx()), null);
        want("a TTL", redis.ttl(key("a")) > 0, true);
        want("INCR", redis.incr(key("a")), 42);
        want("MGET", redis.mget(key("a"), key("none")).stream().map(pair -> pair.getValueOrElse(null)).toList(), "[42, null]");
        want("DEL", redis.del(key("a"), key("none")), 1);
    }

    void collections() {
        redis.hset(key("hash"), Map.of("field", "value"));
        want("HGETALL", redis.hgetall(key("hash")), "{field=value}");
        redis.sadd(key("set"), "member");
        want("SMEMBERS", redis.smembers(key("set")), "[member]");
        redis.zadd(key("scores"), 1.5, "low");
        redis.zadd(key("scores"), 2, "high");
        want("the lowest score", redis.zrangeWithScores(key("scores"), 0, -1).get(0).getScore(), 1.5);
        want("ZPOPMAX", redis.zpopmax(key("scores")).getValue(), "high");
    }

    void pipeline() {
        keys("pipe", 100).forEach(key -> async.set(key, key));
        var values = keys("pipe", 100).stream().map(key -> async.get(key).toCompletableFuture()).toList();
        want("the values", values.stream().map(CompletableFuture::join).toList(), keys("pipe", 100));
    }

    void scan() {
        var found = ScanIterator.scan(redis, ScanArgs.Builder.matches(key("pipe:*")).limit(7));
        want("the number of scanned keys", found.stream().distinct().count(), 100);
        want("the number of KEYS", redis.keys(key("pipe:*")).size(), 100);
    }

    void transaction() {
        var own = RedisClient.create(url()).connect().sync();
        for (boolean disturbed : List.of(true, false)) {
            own.watch(key("watched"));
            if (disturbed) {
                redis.set(key("watched"), "41");
            }
            own.multi();
            own.incr(key("watched"));
            own.rpush(key("log"), "raised");
            want("EXEC", own.exec().stream().toList(), disturbed ? "[]" : "[42, 1]");
        }
    }

    void script() {
        String digest = redis.scriptLoad("return {redis.call('incr', KEYS[1]), ARGV[1]}");
        for (String key : keys("script", 10)) {
            List<Object> reply = redis.evalsha(digest, ScriptOutputType.MULTI, new String[] {key}, "word");
            want("EVALSHA", reply, "[1, word]");
        }
    }

    void blockingPop() throws Exception {
        var popped = async.blpop(0, key("queue"));
        redis.rpush(key("queue"), "job");
        want("BLPOP", popped.get().getValue(), "job");
    }

    @SuppressWarnings("unchecked") // generic variable arguments
    void stream() {
        redis.xgroupCreate(StreamOffset.from(key("stream"), "0"), "group", XGroupCreateArgs.Builder.mkstream());
        String id = redis.xadd(key("stream"), Map.of("field", "value"));
        var read = redis.xreadgroup(Consumer.from("group", "consumer"), StreamOffset.lastConsumed(key("stream")));
        want("the entry", read.get(0).getBody(), "{field=value}");
        want("XPENDING", redis.xpending(key("stream"), "group").getCount(), 1);
        want("XACK", redis.xack(key("stream"), "group", id), 1);
    }

    void pubSub() throws Exception {
        var received = new CompletableFuture<String>();
        subscriber.addListener(new RedisPubSubAdapter<>() {
            @Override
            public void message(String channel, String message) {
                received.complete(message);
            }
        });
        subscriber.sync().subscribe(key("channel"));
        redis.publish(key("channel"), "news");
        eventually("the message", () -> received.getNow(null), "news");
    }
}
