package workers;

import java.util.List;
import java.util.Map;
import org.springframework.boot.SpringApplication;
import org.springframework.boot.autoconfigure.EnableAutoConfiguration;
import org.springframework.data.redis.connection.stream.Consumer;
import org.springframework.data.redis.connection.stream.ReadOffset;
import org.springframework.data.redis.connection.stream.StreamOffset;
import org.springframework.data.redis.core.StringRedisTemplate;
import org.springframework.data.redis.stream.StreamMessageListenerContainer;

/** A Spring Boot application whose listeners share a stream as a consumer group. A second argument names the client, lettuce or jedis. */
@EnableAutoConfiguration
public class SpringJobs {
    private static final String STREAM = "notes";
    private static final String GROUP = "workers";

    public static void main(String[] args) throws InterruptedException {
        boolean producer = args[0].equals("producer");
        var context = SpringApplication.run(SpringJobs.class,
                "--spring.data.redis.url=" + Jobs.URL, "--spring.data.redis.client-type=" + args[1],
                "--spring.main.banner-mode=off", "--logging.level.root=" + (producer ? "off" : "warn")); // both go to the standard output
        var template = context.getBean(StringRedisTemplate.class);
        if (producer) {
            Jobs.produce(number -> template.opsForStream().add(STREAM, Map.of("number", number)));
        } else {
            work(template);
        }
    }

    static void work(StringRedisTemplate template) throws InterruptedException {
        var streams = template.opsForStream();
        streams.createGroup(STREAM, ReadOffset.from("0"), GROUP);
        var container = StreamMessageListenerContainer.create(template.getConnectionFactory());
        for (String name : List.of("first", "second")) {
            container.receive(Consumer.from(GROUP, name), StreamOffset.create(STREAM, ReadOffset.lastConsumed()), job -> {
                Jobs.note(job.getValue().get("number"));
                streams.acknowledge(GROUP, job);
                streams.delete(job);
            });
        }
        container.start();
        Thread.currentThread().join();
    }
}
