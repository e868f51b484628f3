import java.time.Duration;
import java.util.List;
import java.util.Map;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;
import org.testcontainers.DockerClientFactory;
import org.testcontainers.kafka.KafkaContainer;
import org.testcontainers.utility.DockerImageName;

/** Starts the image, passes records, and prints the report that testcontainers_test.py describes. */
public class PassRecords {
    public static void main(String[] arguments) throws Exception {
        var image = DockerImageName.parse("klamm-broker").asCompatibleSubstituteFor("apache/kafka");
        DockerClientFactory.instance().client();
        long began = System.nanoTime();
        try (var kafka = new KafkaContainer(image)) {
            kafka.start();
            Map<String, Object> settings = Map.of("bootstrap.servers", kafka.getBootstrapServers(),
                    "group.id", "test", "auto.offset.reset", "earliest");
            try (var producer = new KafkaProducer<>(settings, new StringSerializer(), new StringSerializer())) {
                for (int i = 0; i < 100; i++) {
                    producer.send(new ProducerRecord<>("orders", "record-%03d".formatted(i))).get();
                    if (i == 0) {
                        System.out.println((System.nanoTime() - began) / 1e9);
                    }
                }
            }
            try (var consumer = new KafkaConsumer<>(settings, new StringDeserializer(), new StringDeserializer())) {
                consumer.subscribe(List.of("orders"));
                for (int count = 0; count < 100; ) {
                    for (var record : consumer.poll(Duration.ofSeconds(1))) {
                        System.out.println(record.value());
                        count++;
                    }
                }
            }
            System.out.print(kafka.execInContainer("sh", "-c", arguments[0]).getStdout());
        }
    }
}
