import java.time.Duration;
import java.util.List;
import java.util.Properties;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.common.serialization.StringDeserializer;

/** A member of a consumer group: GroupReader TOPIC PAUSE_MS NAME=VALUE...
 * Prints "record PARTITION VALUE" for each record, and pauses after each poll. When a line arrives on standard
 * input, it commits its offsets and leaves the group. */
public class GroupReader {
    public static void main(String[] args) throws Exception {
        Properties config = new Properties();
        for (int i = 2; i < args.length; i++)
            config.put(args[i].split("=", 2)[0], args[i].split("=", 2)[1]);
        try (var consumer = new KafkaConsumer<>(config, new StringDeserializer(), new StringDeserializer())) {
            consumer.subscribe(List.of(args[0]));
            while (System.in.available() == 0) {
                for (ConsumerRecord<String, String> record : consumer.poll(Duration.ofMillis(100)))
                    System.out.println("record " + record.partition() + " " + record.value());
                consumer.commitSync();
                Thread.sleep(Long.parseLong(args[1]));
            }
        }
    }
}
