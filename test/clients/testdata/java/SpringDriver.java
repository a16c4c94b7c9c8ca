package clients;

import java.util.Arrays;
import java.util.Set;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.BooleanSupplier;
import org.springframework.boot.SpringApplication;
import org.springframework.boot.autoconfigure.EnableAutoConfiguration;
import org.springframework.data.redis.core.StringRedisTemplate;

/** Drives Spring Boot with single commands: SpringDriver default|jedis-with-keys cluster address... */
@EnableAutoConfiguration
public class SpringDriver {
    /** KEYS goes to all primaries, so it is too costly for every pipeline. */
    private static final int KEYS_EVERY = 20;

    public static void main(String[] args) {
        boolean jedisWithKeys = args[0].equals("jedis-with-keys");
        if (jedisWithKeys) {
            System.setProperty("spring.data.redis.client-type", "jedis");
        }
        var context = SpringApplication.run(SpringDriver.class,
                "--spring.data.redis.cluster.nodes=" + String.join(",", Arrays.copyOfRange(args, 2, args.length)),
                "--spring.main.banner-mode=off", "--logging.level.root=off"); // both go to the standard output
        var template = context.getBean(StringRedisTemplate.class);
        template.hasKey("key"); // Spring connects at the first command
        Driver plain = Driver.oneByOne(command -> switch (command.name()) {
            case "DEL" -> template.delete(command.key()) ? 1 : 0;
            case "RPUSH" -> template.opsForList().rightPush(command.key(), command.item());
            default -> template.opsForList().size(command.key());
        });
        (jedisWithKeys ? withKeys(plain, template) : plain).serve(SpringApplication.class);
    }

    /** Adds keys(), with which Spring also clears a cache. It takes the primaries from CLUSTER NODES, but their connections from Jedis. */
    static Driver withKeys(Driver plain, StringRedisTemplate template) {
        var pipelines = new AtomicLong();
        return commands -> {
            var replies = plain.run(commands);
            String key = commands.get(0).key();
            BooleanSupplier listed = () -> template.keys(key).equals(Set.of(key));
            // The one call that overlaps a change of primaries can miss keys.
            if (pipelines.incrementAndGet() % KEYS_EVERY == 0 && !listed.getAsBoolean() && !listed.getAsBoolean()) {
                throw new IllegalStateException("keys() has missed the list");
            }
            return replies;
        };
    }
}
