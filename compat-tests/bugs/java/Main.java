import java.io.*;
import java.lang.reflect.InvocationTargetException;
import java.util.*;
import java.util.concurrent.*;

/** Runs the tests that standard input names, all at once. `../workers.ts` describes the lines. */
final class Main {
    private static volatile int exitCode = 0;

    public static void main(String[] arguments) throws Exception {
        var threads = Executors.newCachedThreadPool();
        new BufferedReader(new InputStreamReader(System.in)).lines().forEach(line -> {
            var words = line.split(" ");
            threads.execute(() -> System.out.println("= " + words[0] + " " + run(words)));
        });
        threads.shutdown();
        threads.awaitTermination(1, TimeUnit.HOURS);
        System.exit(exitCode);
    }

    private static String run(String[] words) {
        var brokers = words.length > 3 ? words[3] : System.getenv("KAFKA_BROKERS");
        try (var test = new Test(brokers, words[2].equals("mended"))) {
            Class.forName(words[1]).getDeclaredMethod("test", Test.class).invoke(null, test);
            return "passed";
        } catch (Exception error) {
            exitCode = 1;
            var cause = error instanceof InvocationTargetException ? error.getCause() : error;
            return cause.toString().replaceAll("\\s+", " ");
        }
    }
}
