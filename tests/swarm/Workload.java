import java.io.BufferedReader;
import java.io.FileDescriptor;
import java.io.FileOutputStream;
import java.io.IOException;
import java.io.InputStreamReader;
import java.io.UncheckedIOException;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.Collection;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.Set;
import java.util.zip.CRC32;
import org.apache.kafka.clients.consumer.ConsumerGroupMetadata;
import org.apache.kafka.clients.consumer.ConsumerRebalanceListener;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.consumer.OffsetAndMetadata;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.KafkaException;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;

/**
 * The Java counterpart of workload.py, with the same commands and events.
 *
 * <p>The arguments are the seed, the partition count of the topic "events", and client properties as NAME=VALUE.
 */
public class Workload {
    static final String TOPIC = "events";
    static final int CALL_MS = 200_000;
    // With more than one, batches for a new leader can overtake those that wait at the old one. Their retries then fail
    // forever, because a broker remembers only five batches. Only short-lived producers take that risk.
    static final String IN_FLIGHT = "max.in.flight.requests.per.connection";
    static final FileOutputStream HISTORY = new FileOutputStream(FileDescriptor.out);
    static final Map<String, Object> CONNECTION = new HashMap<>(Map.of("metadata.max.age.ms", 3000,
        "reconnect.backoff.max.ms", 500, "request.timeout.ms", 5000, "socket.connection.setup.timeout.ms", 4000,
        "socket.connection.setup.timeout.max.ms", 4000, "enable.metrics.push", false, "metric.reporters", ""));
    static int partitions;
    static volatile boolean stopping;

    final String name;
    final Random random;
    long sequence;
    boolean hasPendingRead;

    /** A value that is already in JSON. */
    record Json(String text) {}

    Workload(String name, String seed) {
        this.name = name;
        this.random = new Random((seed + name).hashCode());
    }

    static double now() {
        return System.nanoTime() / 1e9;
    }

    static String quote(String text) {
        return '"' + text.replaceAll("[^ -~]|[\"\\\\]", "?") + '"';
    }

    static void recordEvent(String type, Object... fields) {
        var line = new StringBuilder("{\"type\":\"" + type + "\",\"t\":" + now());
        for (int i = 0; i < fields.length; i += 2) {
            Object value = fields[i + 1];
            line.append(",\"" + fields[i] + "\":");
            line.append(value instanceof String text ? quote(text) : value instanceof Json json ? json.text : value);
        }
        try {
            HISTORY.write((line + "}\n").getBytes(StandardCharsets.UTF_8));
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    static String makeValue(String id) {
        var checksum = new CRC32();
        checksum.update(id.getBytes(StandardCharsets.UTF_8));
        return (id + " ").repeat(1 + (int) (checksum.getValue() % 20));
    }

    static String identify(ConsumerRecord<String, String> record) {
        String id = record.value().split(" ", 2)[0];
        return "[" + record.offset() + "," + quote(record.value().equals(makeValue(id)) ? id : "damaged " + id) + "]";
    }

    void noteError(Exception error) {
        recordEvent("error", "client", name, "error", error + " " + error.getCause());
    }

    KafkaProducer<String, String> createProducer(Map<String, Object> properties) {
        var all = new HashMap<>(CONNECTION);
        all.putAll(Map.of("delivery.timeout.ms", CALL_MS, "max.block.ms", CALL_MS, "buffer.memory", 4 << 20,
            IN_FLIGHT, 1, "compression.type", random.nextBoolean() ? "none" : "gzip"));
        all.putAll(properties);
        return new KafkaProducer<>(all, new StringSerializer(), new StringSerializer());
    }

    KafkaConsumer<String, String> createConsumer(Map<String, Object> properties) {
        var all = new HashMap<>(CONNECTION);
        all.putAll(Map.of("enable.auto.commit", false, "isolation.level", "read_committed", "auto.offset.reset",
            "earliest", "fetch.max.wait.ms", 200, "fetch.min.bytes", 1 << 16, "default.api.timeout.ms", 10_000));
        all.putAll(properties);
        return new KafkaConsumer<>(all, new StringDeserializer(), new StringDeserializer());
    }

    void send(KafkaProducer<String, String> producer, String producerName, int partition, String txn) {
        String id = producerName + ":" + sequence++;
        recordEvent("send", "client", name, "id", id, "topic", TOPIC, "partition", partition, "key", name, "txn", txn);
        producer.send(new ProducerRecord<>(TOPIC, partition, name, makeValue(id)), (metadata, error) -> {
            if (error == null) {
                recordEvent("ack", "client", name, "id", id, "offset", metadata.hasOffset() ? metadata.offset() : null);
            } else if (txn == null && !error.getMessage().contains("closed forcefully")) {
                recordEvent("failure", "what", id + " was not delivered: " + error);
            }
        });
    }

    void write(boolean isShortLived) throws InterruptedException {
        for (int number = 0; !stopping; number++) {
            var producer = createProducer(isShortLived ? Map.of("batch.size", 200, IN_FLIGHT, 5) : Map.of());
            for (int i = 0; !stopping && (!isShortLived || i < 8); i++) {
                for (int partition = 0; partition < partitions; partition++) {
                    send(producer, name + "." + number, partition, null);
                }
                Thread.sleep(isShortLived ? random.nextInt(50) : 250);
            }
            producer.close(Duration.ofMillis(isShortLived ? 15_000 : CALL_MS));
            Thread.sleep(1500);
        }
    }

    @SuppressWarnings("removal") // a group without members has no consumer to ask for its metadata
    void writeTransactions() throws InterruptedException {
        var source = new TopicPartition(TOPIC, 0);
        try (var producer = createProducer(Map.of("transactional.id", name, "transaction.timeout.ms", 300_000));
             var group = createConsumer(Map.of("group.id", name))) {
            producer.initTransactions();
            for (int number = 1; !stopping; number++) {
                String txn = name + "/" + number;
                boolean commits = random.nextDouble() < 0.6;
                producer.beginTransaction();
                try {
                    for (int i = 2 + random.nextInt(6); i > 0; i--) {
                        send(producer, name, random.nextInt(partitions), txn);
                        Thread.sleep(random.nextInt(50));
                    }
                    producer.sendOffsetsToTransaction(Map.of(source, new OffsetAndMetadata(number)),
                        new ConsumerGroupMetadata(name));
                    producer.flush();
                    Thread.sleep(random.nextInt(1000));
                    if (commits) {
                        recordEvent("commit", "client", name, "txn", txn, "number", number);
                        producer.commitTransaction();
                    }
                } catch (KafkaException e) {
                    noteError(e);
                    commits = false;
                }
                if (!commits) {
                    producer.abortTransaction();
                }
                recordEvent(commits ? "committed" : "aborted", "client", name, "txn", txn);
                try {
                    readOffset(group, source, 1000);
                } catch (KafkaException e) {
                    noteError(e);
                }
            }
            readOffset(group, source, CALL_MS);
        }
    }

    void readOffset(KafkaConsumer<String, String> group, TopicPartition source, int ms) {
        // After a timeout, the client keeps its request and gives the old answer to the next call.
        if (hasPendingRead) {
            group.committed(Set.of(source), Duration.ofMillis(ms));
        }
        hasPendingRead = true;
        OffsetAndMetadata found = group.committed(Set.of(source), Duration.ofMillis(ms)).get(source);
        hasPendingRead = false;
        recordEvent("offset", "client", name, "number", found == null ? -1 : found.offset());
    }

    void joinGroup(String protocol) throws InterruptedException {
        String group = name.substring(0, name.lastIndexOf('.'));
        var properties = new HashMap<String, Object>(Map.of("group.id", group, "group.protocol", protocol));
        if (protocol.equals("classic")) {
            properties.putAll(Map.of("session.timeout.ms", 6000, "heartbeat.interval.ms", 500,
                "max.poll.interval.ms", 30_000));
        }
        Map<TopicPartition, Double> assigned = new HashMap<>();
        Map<TopicPartition, Long> starts = new HashMap<>();
        var listener = new ConsumerRebalanceListener() {
            public void onPartitionsRevoked(Collection<TopicPartition> revoked) {}

            public void onPartitionsAssigned(Collection<TopicPartition> added) {
                added.forEach(partition -> assigned.put(partition, now()));
                added.forEach(starts::remove);
            }
        };
        recordEvent("subscribed", "group", group, "topic", TOPIC);
        while (true) {
            try (var consumer = createConsumer(properties)) {
                consumer.subscribe(List.of(TOPIC), listener);
                for (double end = now() + 5 + random.nextInt(20); now() < end; Thread.sleep(400)) {
                    try {
                        readAndCommit(consumer, group, assigned, starts);
                    } catch (KafkaException | IllegalStateException e) { // the latter for unexpected error codes
                        noteError(e);
                    }
                }
            } catch (KafkaException e) {
                noteError(e);
            }
        }
    }

    static void readAndCommit(KafkaConsumer<String, String> consumer, String group,
                              Map<TopicPartition, Double> assigned, Map<TopicPartition, Long> starts) {
        var polled = consumer.poll(Duration.ofMillis(300));
        Map<TopicPartition, OffsetAndMetadata> offsets = new HashMap<>();
        for (var partition : polled.partitions()) {
            var records = polled.records(partition);
            recordEvent("read", "client", group, "group", group, "topic", TOPIC, "partition", partition.partition(),
                "start", starts.get(partition), "assigned", assigned.get(partition),
                "records", new Json(records.stream().map(Workload::identify).toList().toString()));
            starts.put(partition, records.get(records.size() - 1).offset() + 1);
            offsets.put(partition, new OffsetAndMetadata(starts.get(partition)));
        }
        consumer.commitSync(offsets);
        offsets.forEach((partition, offset) -> recordEvent("position", "group", group, "topic", TOPIC,
            "partition", partition.partition(), "offset", offset.offset()));
    }

    void run(String role) {
        try {
            switch (role) {
                case "steady" -> write(false);
                case "short-lived" -> write(true);
                case "transactions" -> writeTransactions();
                case "classic-group" -> joinGroup("classic");
                case "consumer-group" -> joinGroup("consumer");
                default -> throw new IllegalArgumentException(role);
            }
        } catch (InterruptedException | RuntimeException e) {
            e.printStackTrace();
            recordEvent("failure", "what", name + " ended: " + e + " " + e.getCause());
        }
        recordEvent("stopped", "client", name);
    }

    public static void main(String[] args) throws IOException {
        partitions = Integer.parseInt(args[1]);
        for (int i = 2; i < args.length; i++) {
            CONNECTION.put(args[i].split("=", 2)[0], args[i].split("=", 2)[1]);
        }
        var commands = new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8));
        for (String line; (line = commands.readLine()) != null;) {
            String role = line;
            stopping |= role.equals("stop");
            for (int number = 0; !stopping && number < (role.endsWith("-group") ? 2 : 1); number++) {
                var client = new Workload("java-" + role + "." + number, args[0]);
                recordEvent("started", "client", client.name, "role", role);
                new Thread(() -> client.run(role)).start();
            }
        }
        Runtime.getRuntime().halt(0);
    }
}
