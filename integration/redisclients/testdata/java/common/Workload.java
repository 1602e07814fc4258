package recovery;

import java.io.PrintStream;
import java.time.Duration;
import java.util.List;
import java.util.Objects;
import java.util.UUID;
import java.util.concurrent.TimeUnit;
import java.util.function.BiConsumer;
import java.util.function.Function;
import java.util.function.ToLongFunction;

/** The activities of one client, each in its own thread. recovery_audit_test.go describes and checks their reports. */
final class Workload {
    static final String CHANNEL = "news";
    static final List<String> SHARD_CHANNELS = List.of("news:0", "news:1", "news:2", "news:3");
    static final int KEYS = 8;
    static final Duration LEASE = Duration.ofSeconds(5);
    static final String UNLOCK = "return redis.call('get', KEYS[1]) == ARGV[1] and redis.call('del', KEYS[1]) or 0";

    private final String name; // LIBRARY-PROFILE-OPTIONS
    private final PrintStream reports;

    /** One round of an activity. It gets the same number again after an exception. */
    interface Round {
        void run(int number) throws Exception;
    }

    /** One attempt to take a lock for LEASE. */
    interface Acquisition {
        boolean attempt(String key, String token) throws InterruptedException;
    }

    Workload(String name, PrintStream reports) {
        this.name = name;
        this.reports = reports;
    }

    String library() {
        return name.split("-")[0];
    }

    boolean usesDefaults() {
        return name.endsWith("-defaults");
    }

    String key(Object suffix) {
        return name + ":" + suffix;
    }

    void report(String activity, String event) {
        reports.println(name + " " + activity + " " + event.replaceAll("\\s+", " "));
    }

    void reportError(String activity, Exception e) {
        report(activity, "error " + e + (e.getCause() == null ? "" : ": " + e.getCause()));
    }

    void reportMessage(String channel, String payload) {
        report(channel.equals(CHANNEL) ? "messages" : "shard-messages", "done " + channel + " " + payload);
    }

    void repeat(String activity, Round round) {
        runRounds(activity, Integer.MAX_VALUE, round);
    }

    /** Subscribes once. After that, the library must keep the subscription alive. */
    void subscribe(String activity, Runnable subscription) {
        runRounds(activity, 1, number -> subscription.run());
    }

    private void runRounds(String activity, int rounds, Round round) {
        new Thread(() -> {
            int number = 0;
            while (number < rounds) {
                try {
                    round.run(number);
                    number++;
                } catch (Exception e) {
                    reportError(activity, e);
                }
                pause(250);
            }
        }, name + " " + activity).start();
    }

    void writes(BiConsumer<String, String> rpush) {
        repeat("writes", number -> {
            rpush.accept(key(number % KEYS), String.valueOf(number));
            report("writes", "done");
        });
    }

    /** A counter never falls, even if a write arrives late or twice. */
    void reads(ToLongFunction<String> incr, Function<String, Object> get) {
        repeat("reads", number -> {
            String key = key("read:" + number % KEYS);
            long written = incr.applyAsLong(key);
            Object read = Objects.requireNonNullElse(get.apply(key), -1);
            report("reads", "done " + written + " " + read);
        });
    }

    /** Two threads compete for one lock. */
    void locks(Acquisition acquisition, BiConsumer<String, String> release) {
        Round round = number -> {
            String token = UUID.randomUUID().toString();
            long leaseEnd = micros() + TimeUnit.MICROSECONDS.convert(LEASE);
            boolean acquired = acquisition.attempt(key("lock"), token);
            if (!acquired) {
                return;
            }
            long from = micros();
            pause(300); // longer than the pause between rounds, so that the other thread meets the lock
            long to = micros();
            if (to < leaseEnd) {
                report("locks", "done " + from + " " + to);
            }
            release.accept(key("lock"), token);
        };
        repeat("locks", round);
        repeat("locks", round);
    }

    static void pause(long millis) {
        try {
            Thread.sleep(millis);
        } catch (InterruptedException e) {
            throw new AssertionError("nothing interrupts an activity", e);
        }
    }

    private static long micros() {
        return TimeUnit.NANOSECONDS.toMicros(System.nanoTime());
    }
}
