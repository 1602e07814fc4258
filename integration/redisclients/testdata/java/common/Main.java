package recovery;

import ch.qos.logback.classic.Level;
import ch.qos.logback.classic.Logger;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.io.PrintStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.GeneralSecurityException;
import java.security.KeyStore;
import java.security.cert.CertificateFactory;
import java.util.List;
import java.util.TreeSet;
import org.slf4j.LoggerFactory;

/** A program of TestRecovery. It runs the clients in $CLIENTS until its input ends. */
public final class Main {
    private Main() {
    }

    public static void main(String[] args) throws IOException, GeneralSecurityException {
        PrintStream reports = System.out;
        System.setOut(System.err); // the libraries log there
        Logger root = (Logger) LoggerFactory.getLogger(Logger.ROOT_LOGGER_NAME);
        root.setLevel(Level.toLevel(System.getenv("JAVA_LOG_LEVEL"), Level.OFF));
        System.setProperty("org.springframework.boot.logging.LoggingSystem", "none");

        Access access = Access.fromEnvironment();
        trust(access.caFile());
        for (String name : new TreeSet<>(List.of(System.getenv("CLIENTS").split(",")))) {
            Workload workload = new Workload(name, reports);
            new Thread(() -> start(workload, access)).start();
        }
        System.in.transferTo(OutputStream.nullOutputStream());
        Runtime.getRuntime().halt(0);
    }

    /** Tries until it succeeds: a cold JVM on a busy machine can miss the timeout of its first connection. */
    private static void start(Workload workload, Access access) {
        while (true) {
            try {
                switch (workload.library()) {
                    case "jedis" -> JedisProgram.start(workload, access);
                    case "lettuce" -> LettuceProgram.start(workload, access);
                    case "redisson" -> RedissonProgram.start(workload, access);
                    case "spring" -> SpringProgram.start(workload, access);
                    default -> throw new AssertionError("no library " + workload.library());
                }
                return;
            } catch (RuntimeException e) {
                workload.reportError("writes", e);
                Workload.pause(1000);
            }
        }
    }

    /** Does the same as keytool -importcert and -Djavax.net.ssl.trustStore. */
    private static void trust(Path caFile) throws IOException, GeneralSecurityException {
        String password = "changeit";
        Path file = Files.createTempFile(caFile.getParent(), "trust", ".p12");
        KeyStore store = KeyStore.getInstance("PKCS12");
        store.load(null, null);
        try (InputStream in = Files.newInputStream(caFile); OutputStream out = Files.newOutputStream(file)) {
            store.setCertificateEntry("ringraft", CertificateFactory.getInstance("X.509").generateCertificate(in));
            store.store(out, password.toCharArray());
        }
        System.setProperty("javax.net.ssl.trustStore", file.toString());
        System.setProperty("javax.net.ssl.trustStorePassword", password);
    }
}
