package clients;

import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import org.redisson.Redisson;
import org.redisson.api.RBlockingQueue;
import org.redisson.api.RBloomFilter;
import org.redisson.api.RBucket;
import org.redisson.api.RLocalCachedMap;
import org.redisson.api.RMapCache;
import org.redisson.api.RateType;
import org.redisson.api.RedissonClient;
import org.redisson.api.TransactionOptions;
import org.redisson.api.options.KeysScanOptions;
import org.redisson.api.options.LocalCachedMapOptions;
import org.redisson.config.Config;

/** Uses Redisson's objects, most of which are scripts and subscriptions. Two clients stand for two processes. */
public class RedissonChecks extends Checks {
    private final RedissonClient first = connect();
    private final RedissonClient second = connect();

    RedissonChecks(String[] args) {
        super(args);
    }

    public static void main(String[] args) {
        run(Redisson.class, () -> new RedissonChecks(args).steps());
    }

    RedissonClient connect() {
        var config = new Config();
        if (cluster) {
            config.useClusterServers().addNodeAddress(url());
        } else {
            config.useSingleServer().setAddress(url());
        }
        return Redisson.create(config);
    }

    void steps() {
        step("bucket", this::bucket);
        step("batch and scan", this::batchAndScan);
        step("transaction", this::transaction);
        step("locks", this::locks);
        step("semaphore", this::semaphore);
        step("rate limiter", this::rateLimiter);
        step("map cache", this::mapCache);
        step("local cache", this::localCache);
        step("blocking queue", this::blockingQueue);
        step("topics", this::topics);
        step("Bloom filter", this::bloomFilter);
    }

    void bucket() {
        RBucket<String> bucket = first.getBucket(key("bucket"));
        want("setIfAbsent", bucket.setIfAbsent("old", Duration.ofHours(1)), true);
        want("a TTL", bucket.remainTimeToLive() > 0, true);
        want("compareAndSet", bucket.compareAndSet("old", "new"), true);
        want("getAndDelete", bucket.getAndDelete(), "new");
    }

    void batchAndScan() {
        var batch = first.createBatch();
        keys("batch", 100).forEach(key -> batch.getAtomicLong(key).incrementAndGetAsync());
        want("the number of replies", batch.execute().getResponses().size(), 100);
        var found = first.getKeys().getKeysStream(KeysScanOptions.defaults().pattern(key("batch:*")));
        want("the number of scanned keys", found.distinct().count(), 100);
        want("deleteByPattern", first.getKeys().deleteByPattern(key("batch:*")), 100);
    }

    void transaction() {
        var transaction = first.createTransaction(TransactionOptions.defaults().timeout(1, TimeUnit.MINUTES));
        transaction.getMap(key("accounts")).put("alice", 10);
        transaction.getSet(key("customers")).add("alice");
        want("the entry before the commit", second.getMap(key("accounts")).get("alice"), null);
        transaction.commit();
        want("the entry", second.getMap(key("accounts")).get("alice"), 10);
        want("the set", second.getSet(key("customers")).readAll(), "[alice]");
    }

    /** Without mutual exclusion, the threads would overwrite each other's increments. */
    void locks() throws Exception {
        RBucket<Integer> counter = first.getBucket(key("counter"));
        counter.set(0);
        var writeLock = first.getReadWriteLock(key("read-write")).writeLock();
        for (var lock : List.of(first.getLock(key("lock")), first.getFairLock(key("fair")), writeLock)) {
            inParallel(3, 5, () -> {
                lock.lock();
                try {
                    counter.set(counter.get() + 1);
                } finally {
                    lock.unlock();
                }
            });
        }
        want("the counter", counter.get(), 45);
    }

    void semaphore() throws Exception {
        var semaphore = first.getSemaphore(key("semaphore"));
        semaphore.trySetPermits(1);
        semaphore.acquire();
        want("a second permit", semaphore.tryAcquire(), false);
        var waiter = second.getSemaphore(key("semaphore")).acquireAsync();
        semaphore.release();
        eventually("the waiter's success", waiter::isDone, true);
        want("the free permits", semaphore.availablePermits(), 0);
    }

    void rateLimiter() {
        var limiter = first.getRateLimiter(key("limiter"));
        limiter.trySetRate(RateType.OVERALL, 3, Duration.ofHours(1));
        want("three permits", limiter.tryAcquire(3), true);
        want("a fourth permit", second.getRateLimiter(key("limiter")).tryAcquire(), false);
    }

    void mapCache() throws Exception {
        RMapCache<String, String> cache = first.getMapCache(key("cache"));
        cache.put("lasting", "value", 1, TimeUnit.HOURS);
        cache.put("brief", "value", 100, TimeUnit.MILLISECONDS);
        eventually("the keys", cache::readAllKeySet, "[lasting]");
    }

    void localCache() throws Exception {
        RLocalCachedMap<String, String> writer = first.getLocalCachedMap(LocalCachedMapOptions.name(key("local")));
        RLocalCachedMap<String, String> reader = second.getLocalCachedMap(LocalCachedMapOptions.name(key("local")));
        writer.put("price", "old");
        eventually("the local copy", () -> reader.get("price") + " in " + reader.cachedKeySet(), "old in [price]");
        writer.put("price", "new");
        eventually("the value", () -> reader.get("price"), "new");
    }

    void blockingQueue() throws Exception {
        RBlockingQueue<String> queue = first.getBlockingQueue(key("queue"));
        var taken = queue.takeAsync();
        second.getBlockingQueue(key("queue")).add("job");
        want("the job", taken.get(), "job");
    }

    void topics() throws Exception {
        var plain = new CompletableFuture<String>();
        var sharded = new CompletableFuture<String>();
        first.getTopic(key("topic")).addListener(String.class, (channel, message) -> plain.complete(message));
        first.getShardedTopic(key("shard")).addListener(String.class, (channel, message) -> sharded.complete(message));
        second.getTopic(key("topic")).publish("news");
        second.getShardedTopic(key("shard")).publish("news");
        eventually("the message", () -> plain.getNow(null), "news");
        eventually("the sharded message", () -> sharded.getNow(null), "news");
    }

    void bloomFilter() {
        RBloomFilter<String> filter = first.getBloomFilter(key("filter"));
        filter.tryInit(10_000, 0.001);
        filter.add("present");
        want("an added item", filter.contains("present"), true);
        want("another item", filter.contains("absent"), false);
    }
}
