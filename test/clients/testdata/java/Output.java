package clients;

import com.google.gson.Gson;
import java.util.Map;

/** Prints the lines that a test reads, each of which is a JSON object. */
final class Output {
    static void say(Map<String, ?> message) {
        System.out.println(new Gson().toJson(message));
    }

    /** Prints the version of the library that has a class. Not every jar has it in its manifest. */
    static void sayVersion(Class<?> member) {
        String jar = member.getProtectionDomain().getCodeSource().getLocation().getPath();
        say(Map.of("version", jar.replaceAll(".*-(\\d+\\.\\d+\\.\\d+).*", "$1")));
    }

    /** Describes a failure by its first cause, because libraries wrap exceptions in several layers. */
    static String describe(Throwable failure) {
        while (failure.getCause() != null) {
            failure = failure.getCause();
        }
        // Redisson goes on with advice, and with the state of its connection.
        String firstSentence = String.valueOf(failure.getMessage()).split("\\. |, is non-idempotent")[0];
        return failure.getClass().getSimpleName() + ": " + firstSentence;
    }
}
