package clients;

import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Queue;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.locks.Lock;
import org.springframework.boot.SpringApplication;
import org.springframework.boot.autoconfigure.EnableAutoConfiguration;
import org.springframework.cache.annotation.CacheEvict;
import org.springframework.cache.annotation.Cacheable;
import org.springframework.cache.annotation.EnableCaching;
import org.springframework.context.ApplicationContext;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Configuration;
import org.springframework.data.annotation.Id;
import org.springframework.data.redis.connection.RedisConnectionFactory;
import org.springframework.data.redis.core.RedisCallback;
import org.springframework.data.redis.core.RedisHash;
import org.springframework.data.redis.core.RedisOperations;
import org.springframework.data.redis.core.RedisTemplate;
import org.springframework.data.redis.core.SessionCallback;
import org.springframework.data.redis.core.StringRedisTemplate;
import org.springframework.data.redis.core.index.Indexed;
import org.springframework.data.redis.core.script.RedisScript;
import org.springframework.data.redis.listener.ChannelTopic;
import org.springframework.data.redis.listener.RedisMessageListenerContainer;
import org.springframework.data.redis.repository.configuration.EnableRedisRepositories;
import org.springframework.data.redis.serializer.RedisSerializer;
import org.springframework.data.repository.CrudRepository;
import org.springframework.integration.redis.util.RedisLockRegistry;
import org.springframework.session.FindByIndexNameSessionRepository;
import org.springframework.session.Session;
import org.springframework.session.SessionRepository;
import org.springframework.session.data.redis.RedisIndexedSessionRepository;
import org.springframework.session.data.redis.RedisSessionRepository;
import org.springframework.session.data.redis.config.ConfigureNotifyKeyspaceEventsAction;
import org.springframework.session.events.SessionExpiredEvent;

/** A Spring Boot application with Data, Cache and Session, which is configured only by its address. It uses Spring's default client. */
public class SpringChecks extends Checks {
    @Configuration
    @EnableAutoConfiguration
    @EnableCaching
    @EnableRedisRepositories(considerNestedRepositories = true)
    public static class Application {
        @Bean
        Prices prices() {
            return new Prices();
        }
    }

    public static class Prices {
        private final AtomicInteger lookups = new AtomicInteger();

        /** Returns a new price at each lookup. */
        @Cacheable("prices")
        public int of(String product) {
            return lookups.incrementAndGet();
        }

        @CacheEvict(cacheNames = "prices", allEntries = true)
        public void reset() {}
    }

    @RedisHash("person")
    public record Person(@Id String id, @Indexed String city) {}

    public interface People extends CrudRepository<Person, String> {
        List<Person> findByCity(String city);
    }

    private final ApplicationContext context;
    private final RedisConnectionFactory connections;
    private final StringRedisTemplate template;
    private final RedisTemplate<String, Object> sessionTemplate = new RedisTemplate<>();
    private final RedisMessageListenerContainer listeners = new RedisMessageListenerContainer();

    SpringChecks(String[] args) {
        super(args);
        context = SpringApplication.run(Application.class,
                cluster ? "--spring.data.redis.cluster.nodes=" + host + ":" + port : "--spring.data.redis.url=" + url(),
                "--spring.main.banner-mode=off", "--logging.level.root=off"); // both go to the standard output
        connections = context.getBean(RedisConnectionFactory.class);
        template = context.getBean(StringRedisTemplate.class);
        // A web application gets these two from Spring Session's configuration.
        sessionTemplate.setConnectionFactory(connections);
        sessionTemplate.setKeySerializer(RedisSerializer.string());
        sessionTemplate.setHashKeySerializer(RedisSerializer.string());
        sessionTemplate.afterPropertiesSet();
        listeners.setConnectionFactory(connections);
        listeners.afterPropertiesSet();
        listeners.start();
    }

    public static void main(String[] args) {
        run(SpringApplication.class, () -> new SpringChecks(args).steps());
    }

    void steps() {
        step("template", this::template);
        step("pipeline and keys", this::pipelineAndKeys);
        step("repository", this::repository);
        step("listener", this::listener);
        step("cache", this::cache);
        step("session", () -> visit(new RedisSessionRepository(sessionTemplate)));
        step("indexed session", this::indexedSession);
        step("lock registry", this::lockRegistry);
        if (!cluster) { // with a cluster client, Spring has no transactions, and gets the keyspace events of only one node
            step("transaction", this::transaction);
            step("session expiry", this::sessionExpiry);
        }
    }

    void template() {
        var values = template.opsForValue();
        want("setIfAbsent", values.setIfAbsent(key("a"), "41", Duration.ofHours(1)), true);
        want("a TTL", template.getExpire(key("a")) > 0, true);
        want("a script", template.execute(RedisScript.of("return redis.call('incr', KEYS[1])", Long.class), List.of(key("a"))), 42);
        values.multiSet(Map.of(key("b"), "1", key("c"), "2"));
        want("multiGet", values.multiGet(List.of(key("a"), key("b"), key("none"))), "[42, 1, null]");
        want("delete", template.delete(List.of(key("a"), key("b"), key("c"))), 3);
    }

    void pipelineAndKeys() {
        var replies = template.executePipelined((RedisCallback<?>) connection -> {
            keys("pipe", 100).forEach(key -> connection.stringCommands().incr(key.getBytes()));
            return null;
        });
        want("the number of replies", replies.size(), 100);
        want("the number of keys", template.keys(key("pipe:*")).size(), 100);
    }

    void repository() {
        People people = context.getBean(People.class);
        keys("person", 10).forEach(id -> people.save(new Person(id, key("Oslo"))));
        people.save(new Person(key("person:0"), key("Rome")));
        people.deleteById(key("person:1"));
        want("the people in Oslo", people.findByCity(key("Oslo")).size(), 8);
        want("the people in Rome", people.findByCity(key("Rome")), List.of(new Person(key("person:0"), key("Rome"))));
    }

    void listener() throws Exception {
        Queue<String> received = new ConcurrentLinkedQueue<>();
        listeners.addMessageListener((message, pattern) -> received.add(new String(message.getBody())), new ChannelTopic(key("channel")));
        template.convertAndSend(key("channel"), "news");
        eventually("the messages", () -> received, "[news]");
    }

    /** Spring does not wait for its writes to a cache. */
    void cache() throws Exception {
        Prices prices = context.getBean(Prices.class);
        for (String product : keys("product", 20)) {
            eventually("a cached price", () -> prices.of(product) == prices.of(product), true);
        }
        prices.reset();
        eventually("the keys of the cache", () -> template.keys("prices::*"), "[]");
    }

    <S extends Session> void visit(SessionRepository<S> sessions) {
        S session = sessions.createSession();
        session.setAttribute("cart", "book");
        sessions.save(session);
        String oldId = session.getId();
        String id = session.changeSessionId(); // as at a login
        sessions.save(session);
        want("the session with the old id", sessions.findById(oldId), null);
        want("the cart", sessions.findById(id).getAttribute("cart"), "book");
        sessions.deleteById(id);
        want("the deleted session", sessions.findById(id), null);
    }

    void indexedSession() {
        var sessions = new RedisIndexedSessionRepository(sessionTemplate);
        visit(sessions);
        var session = sessions.createSession();
        session.setAttribute(FindByIndexNameSessionRepository.PRINCIPAL_NAME_INDEX_NAME, key("alice"));
        sessions.save(session);
        want("the user's sessions", sessions.findByPrincipalName(key("alice")).keySet(), List.of(session.getId()));
    }

    void sessionExpiry() throws Exception {
        try (var connection = connections.getConnection()) {
            new ConfigureNotifyKeyspaceEventsAction().configure(connection);
        }
        var sessions = new RedisIndexedSessionRepository(sessionTemplate);
        Queue<Object> events = new ConcurrentLinkedQueue<>();
        sessions.setApplicationEventPublisher(events::add);
        listeners.addMessageListener(sessions, new ChannelTopic(sessions.getSessionExpiredChannel()));
        for (int i = 0; i < 10; i++) {
            var session = sessions.createSession();
            session.setMaxInactiveInterval(Duration.ofSeconds(3));
            sessions.save(session);
        }
        eventually("the number of events", () -> events.stream().filter(SessionExpiredEvent.class::isInstance).count(), 10);
    }

    /** Each thread has a registry of its own, as a process has. Without mutual exclusion, the threads would overwrite each other's increments. */
    void lockRegistry() throws Exception {
        var values = template.opsForValue();
        values.set(key("counter"), "0");
        for (var type : RedisLockRegistry.RedisLockType.values()) {
            inParallel(3, 3, () -> {
                var registry = new RedisLockRegistry(connections, key(type.name()));
                registry.setRedisLockType(type);
                Lock lock = registry.obtain("job");
                lock.lock();
                try {
                    values.set(key("counter"), String.valueOf(Integer.parseInt(values.get(key("counter"))) + 1));
                } finally {
                    lock.unlock();
                    registry.destroy();
                }
            });
        }
        want("the counter", values.get(key("counter")), 18);
    }

    void transaction() {
        List<Object> replies = template.execute(new SessionCallback<>() {
            @Override
            @SuppressWarnings("unchecked") // the operations are those of the template
            public List<Object> execute(RedisOperations operations) {
                operations.watch(key("total"));
                operations.multi();
                operations.opsForValue().increment(key("total"), 42);
                operations.opsForList().rightPush(key("log"), "raised");
                return operations.exec();
            }
        });
        want("EXEC", replies, "[42, 1]");
    }
}
