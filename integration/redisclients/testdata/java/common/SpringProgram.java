package recovery;

import java.io.IOException;
import java.net.HttpURLConnection;
import java.net.URI;
import java.nio.charset.StandardCharsets;
import java.util.List;
import java.util.Map;
import org.springframework.boot.builder.SpringApplicationBuilder;
import org.springframework.context.ApplicationContext;
import org.springframework.data.redis.connection.lettuce.LettuceConnectionFactory;
import org.springframework.data.redis.core.StringRedisTemplate;
import org.springframework.data.redis.core.script.RedisScript;
import org.springframework.data.redis.listener.ChannelTopic;
import org.springframework.data.redis.listener.RedisMessageListenerContainer;

/** Spring Boot with Data Redis, Session and Cache. It starts the Shop with the files in ../spring, and is its visitor. */
final class SpringProgram {
    private static final long LEAST_CACHE_WAIT = 200; // ms
    private static final long MOST_CACHE_WAIT = 3200;

    private final Workload workload;
    private final ApplicationContext context;
    private String cookie = "";
    private long cacheWait = LEAST_CACHE_WAIT;

    private SpringProgram(Workload workload, ApplicationContext context) {
        this.workload = workload;
        this.context = context;
    }

    /** Two applications of one JVM cannot start at the same time. */
    static synchronized void start(Workload workload, Access access) {
        String mode = access.usesSentinel() ? "sentinel" : "cluster";
        var application = new SpringApplicationBuilder(Shop.class)
            .properties(Map.of("spring.config.location", "file:../java/spring/", "prefix", workload.key("")))
            .profiles(mode);
        if (!workload.usesDefaults()) {
            application.profiles(mode + "-documented");
        }
        ApplicationContext context = application.run();
        if (!workload.usesDefaults() && !access.usesSentinel()) {
            LettuceProgram.dropTimedOutCommands(context.getBean(LettuceConnectionFactory.class).getRequiredNativeClient());
        }
        new SpringProgram(workload, context).run();
    }

    private void run() {
        StringRedisTemplate redis = context.getBean(StringRedisTemplate.class);
        RedisScript<Long> unlock = RedisScript.of(Workload.UNLOCK, Long.class);
        listen(redis);
        workload.writes(redis.opsForList()::rightPush);
        workload.reads(redis.opsForValue()::increment, redis.opsForValue()::get);
        workload.locks(
            (key, token) -> redis.opsForValue().setIfAbsent(key, token, Workload.LEASE),
            (key, token) -> redis.execute(unlock, List.of(key), token));
        workload.repeat("sessions", this::visit);
        workload.repeat("cache", this::fillAndClearCache);
    }

    private void listen(StringRedisTemplate redis) {
        var container = new RedisMessageListenerContainer();
        container.setConnectionFactory(redis.getRequiredConnectionFactory());
        container.setMaxSubscriptionRegistrationWaitingTime(60_000);
        container.addMessageListener(
            (message, pattern) -> workload.reportMessage(Workload.CHANNEL, new String(message.getBody(), StandardCharsets.UTF_8)),
            new ChannelTopic(Workload.CHANNEL));
        container.afterPropertiesSet();
        container.start();
    }

    /** The session must remember the previous visit. */
    private void visit(int number) throws IOException {
        String port = context.getEnvironment().getProperty("local.server.port");
        var request = (HttpURLConnection) URI.create("http://127.0.0.1:" + port + "/visits/" + number).toURL().openConnection();
        request.setRequestProperty("Cookie", cookie);
        boolean remembered;
        try (var body = request.getInputStream()) {
            remembered = Boolean.parseBoolean(new String(body.readAllBytes(), StandardCharsets.UTF_8));
        }
        if (number == 0) {
            cookie = request.getHeaderField("Set-Cookie").split(";")[0];
        }
        workload.report("sessions", remembered || number == 0 ? "done" : "wrong visit " + number + " misses the one before it");
    }

    /** Spring writes and clears in the background, so a round may miss either. Only a round that sees both is progress. */
    private void fillAndClearCache(int number) {
        Shop shop = context.getBean(Shop.class);
        String offer = shop.offer(number);
        Workload.pause(cacheWait);
        String cached = shop.offer(number);
        shop.withdrawOffers();
        Workload.pause(cacheWait);
        String renewed = shop.offer(number);
        if (cached.equals(offer) && !renewed.equals(offer)) {
            workload.report("cache", "done");
            cacheWait = LEAST_CACHE_WAIT;
        } else {
            cacheWait = Math.min(2 * cacheWait, MOST_CACHE_WAIT); // the machine may be busy
        }
    }
}
