import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.util.Properties;
import java.util.concurrent.ConcurrentSkipListSet;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.serialization.StringSerializer;

/** Runs the commands of producers_interop.py with the Java producer. The argument is the bootstrap server. */
public class Writer {
    static KafkaProducer<String, String> producer;
    static String topic;
    static boolean isTransactional;

    static void open(String bootstrap, String retries) {
        if (producer != null)
            producer.close();
        Properties p = new Properties();
        p.put("bootstrap.servers", bootstrap);
        p.put("enable.idempotence", "true");
        p.put("retries", retries);
        p.put("batch.size", "1");
        p.put("linger.ms", "0");
        if (isTransactional)
            p.put("transactional.id", topic);
        producer = new KafkaProducer<>(p, new StringSerializer(), new StringSerializer());
        if (isTransactional)
            producer.initTransactions();
    }

    static Object send(int first, int end) {
        var delivered = new ConcurrentSkipListSet<Integer>();
        if (isTransactional)
            producer.beginTransaction();
        for (int i = first; i < end; i++) {
            int value = i;
            producer.send(new ProducerRecord<>(topic, 0, null, Integer.toString(value)), (metadata, error) -> {
                if (error == null)
                    delivered.add(value);
                else
                    System.err.println(error);
            });
        }
        producer.flush();
        if (isTransactional)
            producer.commitTransaction();
        return delivered;
    }

    public static void main(String[] args) throws Exception {
        var in = new BufferedReader(new InputStreamReader(System.in));
        for (String line; (line = in.readLine()) != null;) {
            String[] words = line.split(" ");
            if (words[0].equals("open")) {
                topic = words[1];
                isTransactional = words[3].equals("1");
                open(args[0], words[2]);
                System.out.println("[]");
            } else {
                System.out.println(send(Integer.parseInt(words[1]), Integer.parseInt(words[2])));
            }
        }
    }
}
