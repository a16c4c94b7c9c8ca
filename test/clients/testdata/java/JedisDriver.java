package clients;

import java.net.SocketTimeoutException;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.stream.Collectors;
import redis.clients.jedis.HostAndPort;
import redis.clients.jedis.RedisClusterClient;
import redis.clients.jedis.Response;
import redis.clients.jedis.exceptions.JedisConnectionException;
import redis.clients.jedis.exceptions.JedisException;

/** Drives Jedis: JedisDriver commands|pipelines|refreshing-pipelines cluster address... */
public class JedisDriver {
    private final RedisClusterClient client;

    JedisDriver(RedisClusterClient client) {
        this.client = client;
    }

    public static void main(String[] args) {
        var seeds = Arrays.stream(args).skip(2).map(HostAndPort::from).collect(Collectors.toSet());
        var jedis = new JedisDriver(RedisClusterClient.create(seeds));
        Driver driver = switch (args[0]) {
            case "commands" -> Driver.oneByOne(jedis::call);
            case "pipelines" -> jedis::pipeline;
            case "refreshing-pipelines" -> jedis::refreshingPipeline;
            default -> throw new IllegalArgumentException(args[0]);
        };
        driver.serve(RedisClusterClient.class);
    }

    long call(Driver.Command command) {
        return switch (command.name()) {
            case "DEL" -> client.del(command.key());
            case "RPUSH" -> client.rpush(command.key(), command.item());
            default -> client.llen(command.key());
        };
    }

    List<Long> pipeline(List<Driver.Command> commands) throws SocketTimeoutException {
        Instant timeout = Instant.now().plusMillis(RedisClusterClient.DEFAULT_TIMEOUT);
        var responses = new ArrayList<Response<Long>>();
        try (var pipeline = client.pipelined()) {
            for (var command : commands) {
                responses.add(switch (command.name()) {
                    case "DEL" -> pipeline.del(command.key());
                    case "RPUSH" -> pipeline.rpush(command.key(), command.item());
                    default -> pipeline.llen(command.key());
                });
            }
        }
        try {
            return responses.stream().map(Response::get).toList();
        } catch (IllegalStateException e) { // a pipeline only logs why its connection has ended, so the time must tell
            if (Instant.now().isAfter(timeout)) {
                throw new SocketTimeoutException("no reply");
            }
            throw new JedisConnectionException("the connection has ended");
        }
    }

    /** Reloads the slot map after a failure, which a pipeline never does. The pipeline still counts as failed. */
    List<Long> refreshingPipeline(List<Driver.Command> commands) throws SocketTimeoutException {
        try {
            return pipeline(commands);
        } catch (JedisException | SocketTimeoutException e) {
            client.refreshClusterTopology();
            throw e;
        }
    }
}
