package workers;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.Scanner;
import java.util.function.Consumer;

/** What the Java applications share. Each runs as: NameJobs producer|worker. */
final class Jobs {
    static final String URL = System.getenv("REDIS_URL");

    /** Does a job. */
    static void note(String number) {
        try {
            Files.writeString(Path.of(System.getenv("DONE_FILE")), number + "\n", StandardOpenOption.APPEND);
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    /** Sends one job for each line of input, and prints the line once the job is accepted. */
    static void produce(Consumer<String> send) {
        for (var input = new Scanner(System.in); input.hasNextLine(); ) {
            String number = input.nextLine();
            while (true) {
                try {
                    send.accept(number);
                    break;
                } catch (RuntimeException e) { // the job was not accepted
                    System.err.println(e);
                }
            }
            System.out.println(number);
        }
    }
}
