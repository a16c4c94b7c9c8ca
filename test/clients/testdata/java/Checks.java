package clients;

import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Callable;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.stream.IntStream;

/** What the functional checks share. Each runs as: NameChecks plain|cluster host port name. See doc.go for the output. */
abstract class Checks {
    /** A deadline against a hang. */
    static final Duration PATIENCE = Duration.ofMinutes(1);

    final boolean cluster;
    final String host;
    final int port;
    private final String name;

    interface Action {
        void run() throws Exception;
    }

    Checks(String[] args) {
        cluster = args[0].equals("cluster");
        host = args[1];
        port = Integer.parseInt(args[2]);
        name = args[3];
    }

    String url() {
        return "redis://" + host + ":" + port;
    }

    /** Returns a key of this run. */
    String key(String suffix) {
        return name + ":" + suffix;
    }

    /** Returns keys in many slots. */
    List<String> keys(String family, int count) {
        return IntStream.range(0, count).mapToObj(i -> key(family + ":" + i)).toList();
    }

    /** Runs a step, and prints its result. */
    static void step(String name, Action action) {
        String error = "";
        try {
            action.run();
        } catch (Exception | AssertionError e) { // every kind of failure is a result
            error = Output.describe(e);
        }
        Output.say(Map.of("step", name, "error", error));
    }

    /** Compares two values by their text, so that 1 equals 1L. */
    static void want(String what, Object got, Object expected) {
        if (!String.valueOf(got).equals(String.valueOf(expected))) {
            throw new AssertionError(what + " is " + got + ", not " + expected);
        }
    }

    /** Waits until a value is as expected. */
    static void eventually(String what, Callable<?> got, Object expected) throws Exception {
        Instant deadline = Instant.now().plus(PATIENCE);
        while (!String.valueOf(got.call()).equals(String.valueOf(expected))) {
            if (Instant.now().isAfter(deadline)) {
                want(what, got.call(), expected);
            }
            Thread.sleep(10);
        }
    }

    /** Runs an action in several threads at once, each of which repeats it. */
    static void inParallel(int threads, int rounds, Action action) throws Exception {
        var running = new ArrayList<Future<?>>();
        for (int i = 0; i < threads; i++) {
            running.add(inBackground(() -> {
                for (int round = 0; round < rounds; round++) {
                    action.run();
                }
            }));
        }
        for (Future<?> thread : running) {
            thread.get();
        }
    }

    static Future<?> inBackground(Action action) {
        var thread = Executors.newSingleThreadExecutor();
        try {
            return thread.submit(() -> {
                action.run();
                return null;
            });
        } finally {
            thread.shutdown();
        }
    }

    /** Connects, takes all steps, and ends the program, which the threads of a library would keep alive. */
    static void run(Class<?> library, Action steps) {
        Output.sayVersion(library);
        step("connect", steps);
        Runtime.getRuntime().halt(0);
    }
}
