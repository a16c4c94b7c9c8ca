package clients;

import com.google.gson.Gson;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Scanner;
import java.util.concurrent.Executors;
import java.util.function.ToLongFunction;

/** Runs the pipelines of a test with a cluster client. See scriptdriver_test.go for the protocol. */
interface Driver {
    /** Returns the replies to some commands, or throws the first error. Several threads call it at once. */
    List<Long> run(List<Command> commands) throws Exception;

    /** DEL key, RPUSH key item, or LLEN key. */
    record Command(String name, String key, String item) {
        static Command of(List<String> words) {
            return new Command(words.get(0), words.get(1), words.size() > 2 ? words.get(2) : null);
        }
    }

    record Request(long id, List<List<String>> commands) {}

    /** Returns a driver that awaits each reply before it sends the next command. */
    static Driver oneByOne(ToLongFunction<Command> call) {
        return commands -> {
            var replies = new ArrayList<Long>();
            for (Command command : commands) {
                replies.add(call.applyAsLong(command));
            }
            return replies;
        };
    }

    /** Answers requests until the input ends, and then ends the program. */
    default void serve(Class<?> library) {
        Output.sayVersion(library);
        var threads = Executors.newCachedThreadPool();
        var gson = new Gson();
        for (var input = new Scanner(System.in); input.hasNextLine(); ) {
            Request request = gson.fromJson(input.nextLine(), Request.class);
            threads.execute(() -> answer(request));
        }
        Runtime.getRuntime().halt(0);
    }

    private void answer(Request request) {
        try {
            List<Long> replies = run(request.commands().stream().map(Command::of).toList());
            Output.say(Map.of("id", request.id(), "replies", replies));
        } catch (Exception e) { // every kind of failure is a result
            Output.say(Map.of("id", request.id(), "error", Output.describe(e)));
        }
    }
}
