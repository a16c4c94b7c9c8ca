package workers;

import java.io.Serializable;
import java.net.URI;
import org.redisson.Redisson;
import org.redisson.api.WorkerOptions;
import org.redisson.config.Config;

/** An application of Redisson's executor service. */
public class RedissonJobs {
    public static class Note implements Runnable, Serializable {
        private final String number;

        Note(String number) {
            this.number = number;
        }

        @Override
        public void run() {
            Jobs.note(number);
        }
    }

    public static void main(String[] args) {
        URI url = URI.create(Jobs.URL);
        var config = new Config();
        var server = config.useSingleServer().setAddress("redis://" + url.getAuthority());
        if (!url.getPath().isEmpty()) {
            server.setDatabase(Integer.parseInt(url.getPath().substring(1)));
        }
        var executor = Redisson.create(config).getExecutorService("notes");
        if (args[0].equals("producer")) {
            Jobs.produce(number -> executor.execute(new Note(number)));
        } else {
            executor.registerWorkers(WorkerOptions.defaults().workers(2));
        }
    }
}
