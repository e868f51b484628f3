import java.time.Duration;
import java.util.List;
import java.util.Properties;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;

/** The Java counterpart of cut_clients.py, with the same arguments and output. */
public class CutClients {
    static final int PARTITIONS = 6;

    static void produce(String name, String topic, Properties settings) throws InterruptedException {
        var producer = new KafkaProducer<>(settings, new StringSerializer(), new StringSerializer());
        while (true) {
            for (int i = 0; i < PARTITIONS; i++) {
                int partition = i;
                long sent = System.nanoTime();
                producer.send(new ProducerRecord<>(topic, partition, null, "x"), (metadata, error) ->
                    System.out.println(name + " " + (error == null ? partition : -1) + " " + (System.nanoTime() - sent) / 1e9));
            }
            Thread.sleep(200);
        }
    }

    static void consume(String name, String topic, Properties settings) {
        settings.put("group.id", name);
        var consumer = new KafkaConsumer<>(settings, new StringDeserializer(), new StringDeserializer());
        consumer.subscribe(List.of(topic));
        while (true) {
            consumer.poll(Duration.ofSeconds(1)).forEach(r -> System.out.println(name + " " + r.partition() + " 0"));
        }
    }

    public static void main(String[] args) {
        for (int i = 2; i < args.length; i++) {
            String[] words = args[i].split(" ");
            Properties settings = new Properties();
            settings.put("bootstrap.servers", args[0]);
            settings.put("security.protocol", "SSL");
            settings.put("ssl.truststore.type", "PEM");
            settings.put("ssl.truststore.location", args[1]);
            for (int w = 3; w < words.length; w++) {
                settings.put(words[w].split("=")[0], words[w].split("=")[1]);
            }
            new Thread(() -> {
                try {
                    if (words[1].equals("produce")) {
                        produce(words[0], words[2], settings);
                    } else {
                        consume(words[0], words[2], settings);
                    }
                } catch (InterruptedException | RuntimeException e) {
                    e.printStackTrace();
                    System.exit(1);
                }
            }).start();
        }
    }
}
