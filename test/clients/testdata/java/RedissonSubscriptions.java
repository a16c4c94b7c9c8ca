package clients;

import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.Scanner;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import java.util.function.BooleanSupplier;
import org.redisson.Redisson;
import org.redisson.api.RLocalCachedMap;
import org.redisson.api.RLock;
import org.redisson.api.RedissonClient;
import org.redisson.api.options.LocalCachedMapOptions;
import org.redisson.config.Config;
import org.redisson.config.ShardedSubscriptionMode;

/**
 * Keeps local caches and lock waiters, which both live on subscriptions: RedissonSubscriptions shardedSubscriptionMode count address...
 *
 * <p>The program starts the waiters, and prints {}. At a line of input, it prints how many caches and waiters no longer get
 * their messages, as {"stale": 0, "asleep": 0}. Then it starts again with new waiters and the same caches.
 */
public class RedissonSubscriptions {
    /** A waiter also wakes when the lease ends, so the lease outlasts the test. */
    private static final long LEASE_HOURS = 1;
    private static final Duration PATIENCE = Duration.ofMinutes(1);

    private final RedissonClient publisher;
    private final RedissonClient subscriber;

    RedissonSubscriptions(Config config) {
        publisher = Redisson.create(config);
        subscriber = Redisson.create(config);
    }

    public static void main(String[] args) {
        var config = new Config();
        config.useClusterServers()
                .setShardedSubscriptionMode(ShardedSubscriptionMode.valueOf(args[0]))
                .addNodeAddress(Arrays.stream(args).skip(2).map(address -> "redis://" + address).toArray(String[]::new));
        new RedissonSubscriptions(config).serve(Integer.parseInt(args[1]));
        Runtime.getRuntime().halt(0);
    }

    void serve(int count) {
        var caches = new ArrayList<BooleanSupplier>();
        for (int i = 0; i < count; i++) {
            caches.add(cache("cache" + i));
        }
        var input = new Scanner(System.in);
        for (int round = 0; ; round++) {
            var waiters = new ArrayList<BooleanSupplier>();
            for (int i = 0; i < count; i++) {
                waiters.add(waiter("lock" + round + ":" + i));
            }
            Output.say(Map.of());
            if (!input.hasNextLine()) {
                return;
            }
            input.nextLine();
            Output.say(Map.of("stale", failing(caches), "asleep", failing(waiters)));
        }
    }

    /** Returns a check that replaces a cached value, and reports whether the subscriber has noticed the change. */
    BooleanSupplier cache(String name) {
        RLocalCachedMap<String, Long> written = publisher.getLocalCachedMap(LocalCachedMapOptions.name(name));
        RLocalCachedMap<String, Long> read = subscriber.getLocalCachedMap(LocalCachedMapOptions.name(name));
        written.put("version", 0L);
        return () -> {
            long cached = read.get("version");
            written.put("version", cached + 1);
            pause();
            return read.get("version") > cached;
        };
    }

    /** Starts a waiter for a lock. Returns a check that releases the lock, and reports whether the waiter has got it. */
    BooleanSupplier waiter(String name) {
        RLock held = publisher.getLock(name);
        held.lock(LEASE_HOURS, TimeUnit.HOURS);
        var waiter = subscriber.getLock(name).lockAsync(LEASE_HOURS, TimeUnit.HOURS).toCompletableFuture();
        return () -> {
            // Each release sends a message. Redisson misses the messages that are sent before it has subscribed again.
            if (held.isHeldByCurrentThread() || held.tryLock()) {
                held.unlock();
            }
            pause();
            return waiter.isDone() && !waiter.isCompletedExceptionally();
        };
    }

    /** Repeats each check until it passes, and returns the number of checks that never do. */
    static int failing(List<BooleanSupplier> checks) {
        var remaining = new ArrayList<>(checks);
        Instant deadline = Instant.now().plus(PATIENCE);
        while (!remaining.isEmpty() && Instant.now().isBefore(deadline)) {
            remaining.removeIf(BooleanSupplier::getAsBoolean);
        }
        return remaining.size();
    }

    /** Gives a message some time to arrive. */
    static void pause() {
        LockSupport.parkNanos(TimeUnit.MILLISECONDS.toNanos(100));
    }
}
