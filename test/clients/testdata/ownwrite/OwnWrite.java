import java.util.Set;
import redis.clients.jedis.DefaultJedisClientConfig;
import redis.clients.jedis.HostAndPort;
import redis.clients.jedis.JedisClientConfig;
import redis.clients.jedis.RedisClient;
import redis.clients.jedis.RedisClusterClient;
import redis.clients.jedis.UnifiedJedis;
import redis.clients.jedis.csc.CacheConfig;

/** Reads its own writes through the cache of Jedis: OwnWrite forward|cluster host port rounds. */
public class OwnWrite {
    public static void main(String[] args) {
        String mode = args[0];
        HostAndPort address = new HostAndPort(args[1], Integer.parseInt(args[2]));
        int rounds = Integer.parseInt(args[3]);
        JedisClientConfig config = DefaultJedisClientConfig.builder().resp3().build();
        CacheConfig cache = CacheConfig.builder().maxSize(1000).build();
        try (UnifiedJedis client = mode.equals("cluster")
                ? RedisClusterClient.builder().nodes(Set.of(address)).clientConfig(config).cacheConfig(cache).build()
                : RedisClient.builder().hostAndPort(address).clientConfig(config).cacheConfig(cache).build()) {
            int stale = 0;
            for (int i = 0; i < rounds; i++) {
                String key = "jedis:" + mode + ":" + i % 50;
                String value = Integer.toString(i);
                client.set(key, value);
                for (int read = 0; read < 2; read++) {
                    if (!value.equals(client.get(key))) {
                        stale++;
                    }
                }
            }
            String jar = UnifiedJedis.class.getProtectionDomain().getCodeSource().getLocation().getPath();
            String version = jar.replaceAll(".*/jedis-|\\.jar$", "");
            System.out.printf("{\"version\": \"%s\", \"stale\": %d}%n", version, stale);
        }
    }
}
