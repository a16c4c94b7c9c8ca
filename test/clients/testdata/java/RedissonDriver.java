package clients;

import java.util.Arrays;
import org.redisson.Redisson;
import org.redisson.api.RDeque;
import org.redisson.client.codec.StringCodec;
import org.redisson.config.Config;

/** Drives Redisson with single commands: RedissonDriver cluster address... */
public class RedissonDriver {
    public static void main(String[] args) {
        var config = new Config();
        config.useClusterServers().addNodeAddress(Arrays.stream(args).skip(1).map(address -> "redis://" + address).toArray(String[]::new));
        var client = Redisson.create(config);
        Driver driver = Driver.oneByOne(command -> {
            RDeque<String> list = client.getDeque(command.key(), StringCodec.INSTANCE);
            return switch (command.name()) {
                case "DEL" -> list.delete() ? 1 : 0;
                case "RPUSH" -> list.addLast(new String[] {command.item()}); // only this form returns the length
                default -> list.size();
            };
        });
        driver.serve(Redisson.class);
    }
}
