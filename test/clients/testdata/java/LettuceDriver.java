package clients;

import io.lettuce.core.RedisFuture;
import io.lettuce.core.RedisURI;
import io.lettuce.core.cluster.RedisClusterClient;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.concurrent.CompletableFuture;

/** Drives Lettuce: LettuceDriver cluster address... All threads share one connection, and await no reply within a pipeline. */
public class LettuceDriver {
    public static void main(String[] args) {
        var seeds = Arrays.stream(args).skip(1).map(address -> RedisURI.create("redis://" + address)).toList();
        var client = RedisClusterClient.create(seeds).connect().async();
        Driver driver = commands -> {
            var replies = new ArrayList<CompletableFuture<Long>>();
            for (var command : commands) {
                RedisFuture<Long> reply = switch (command.name()) {
                    case "DEL" -> client.del(command.key());
                    case "RPUSH" -> client.rpush(command.key(), command.item());
                    default -> client.llen(command.key());
                };
                replies.add(reply.toCompletableFuture());
            }
            CompletableFuture.allOf(replies.toArray(CompletableFuture[]::new)).join();
            return replies.stream().map(CompletableFuture::join).toList();
        };
        driver.serve(RedisClusterClient.class);
    }
}
