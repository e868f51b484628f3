import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import com.fasterxml.jackson.databind.node.ObjectNode;
import java.io.BufferedInputStream;
import java.io.ByteArrayOutputStream;
import java.io.DataInputStream;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Collections;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import org.apache.kafka.common.compress.Compression;
import org.apache.kafka.common.errors.UnsupportedVersionException;
import org.apache.kafka.common.message.ApiMessageType;
import org.apache.kafka.common.message.ProduceRequestData;
import org.apache.kafka.common.message.RequestHeaderData;
import org.apache.kafka.common.message.ResponseHeaderData;
import org.apache.kafka.common.protocol.ApiMessage;
import org.apache.kafka.common.protocol.ByteBufferAccessor;
import org.apache.kafka.common.protocol.ObjectSerializationCache;
import org.apache.kafka.common.record.internal.MemoryRecords;
import org.apache.kafka.common.record.internal.SimpleRecord;

/**
 * Random ACLs and random requests to a cluster of Apache Kafka's and to one of klamm's: the errors of all things that
 * are asked for, and the operations that are told, must be equal.
 *
 *   Acls SEED SECONDS ADMIN CLIENT,CLIENT.. BROKER CONTROLLER BROKER CONTROLLER
 *
 * ADMIN and CLIENTs are addresses to come from, the others HOST:PORT, those of Apache Kafka first. Prints a line of
 * JSON: how many answers, of which APIs with which errors, and the first differences.
 */
public final class Acls {
    static final ObjectMapper JSON = new ObjectMapper();
    static final String MESSAGES = "org.apache.kafka.common.message.";
    static final String NOBODY = "AAAAAAAAAAAAAAAAAAAAEQ", OTHER = "AAAAAAAAAAAAAAAAAAAAIg", ZERO = "AAAAAAAAAAAAAAAAAAAAAA";
    static final String[] THERE = {"t1", "t2", "ta", "tb", "u1", "u2"}, TOPICS = {"t1", "t2", "ta", "tb", "u1", "u2", "nope", "u3"};
    static final String[] GROUPS = {"g1", "g2", "ga", "h1", "h2"}, TRANSACTIONS = {"x1", "x2", "xa", "y1"};
    static final int DIFFERENCES_MAX = 12, REQUESTS = 300;
    static final Set<Integer> COORDINATOR_NOT_READY = Set.of(14, 15, 16);

    static Random random;
    static String[] clients;

    /** One of the two. */
    static final class Cluster {
        final String broker, controller;
        final Map<String, Socket> sockets = new HashMap<>();
        final Map<String, String> ids = new HashMap<>(), names = new HashMap<>();

        Cluster(String broker, String controller) {
            this.broker = broker;
            this.controller = controller;
        }

        synchronized Socket socket(String from, String to) throws Exception {
            Socket s = sockets.get(from + to);
            if (s == null) {
                String[] part = to.split(":");
                s = new Socket();
                s.setTcpNoDelay(true);
                s.bind(new InetSocketAddress(InetAddress.getByName(from), 0));
                s.connect(new InetSocketAddress(part[0], Integer.parseInt(part[1])), 5000);
                s.setSoTimeout(20000);
                sockets.put(from + to, s);
            }
            return s;
        }

        synchronized void forget(String from, String to) {
            Socket s = sockets.remove(from + to);
            try {
                if (s != null)
                    s.close();
            } catch (java.io.IOException e) {
                return; // it is gone
            }
        }

        /** "closed" when the other side has hung up. */
        JsonNode ask(String from, boolean controls, Request q) throws Exception {
            String to = controls ? controller : broker;
            try {
                Socket s = socket(from, to);
                s.getOutputStream().write(frame(q, this));
                return read(q, new DataInputStream(s.getInputStream()), this);
            } catch (java.io.EOFException | java.net.SocketException e) {
                forget(from, to);
                return JSON.createObjectNode().put("errorCode", "closed");
            }
        }
    }

    record Request(ApiMessageType api, short version, String json, ApiMessage made) { }

    static ApiMessageType api(String name) {
        for (ApiMessageType t : ApiMessageType.values())
            if (t.name.equals(name))
                return t;
        throw new IllegalArgumentException(name);
    }

    static ApiMessage body(Request q, Cluster c) throws Exception {
        if (q.made != null)
            return q.made;
        String json = q.json;
        for (String topic : TOPICS)
            json = json.replace("ID:" + topic, c.ids.getOrDefault(topic, topic.equals("nope") ? NOBODY : OTHER));
        return (ApiMessage) Class.forName(MESSAGES + q.api.name + "RequestDataJsonConverter")
            .getMethod("read", JsonNode.class, short.class).invoke(null, JSON.readTree(json), q.version);
    }

    static byte[] frame(Request q, Cluster c) throws Exception {
        ApiMessage body = body(q, c);
        short headerVersion = q.api.requestHeaderVersion(q.version);
        RequestHeaderData header = new RequestHeaderData().setRequestApiKey(q.api.apiKey()).setRequestApiVersion(q.version)
            .setCorrelationId(7).setClientId("acls");
        ObjectSerializationCache cache = new ObjectSerializationCache();
        int size = header.size(cache, headerVersion) + body.size(cache, q.version);
        ByteBuffer buffer = ByteBuffer.allocate(Integer.BYTES + size);
        ByteBufferAccessor out = new ByteBufferAccessor(buffer);

        out.writeInt(size);
        header.write(out, cache, headerVersion);
        body.write(out, cache, q.version);
        return buffer.array();
    }

    /** Some versions have no field for what is asked. */
    static boolean isWritable(Request q, Cluster c) throws Exception {
        try {
            frame(q, c);
            return true;
        } catch (UnsupportedVersionException e) {
            return false;
        } catch (java.lang.reflect.InvocationTargetException e) {
            if (e.getCause() instanceof UnsupportedVersionException)
                return false;
            throw e;
        }
    }

    static JsonNode read(Request q, DataInputStream in, Cluster c) throws Exception {
        byte[] answer = new byte[in.readInt()];
        in.readFully(answer);
        ByteBufferAccessor at = new ByteBufferAccessor(ByteBuffer.wrap(answer));
        ApiMessage response = q.api.newResponse();

        new ResponseHeaderData(at, q.api.responseHeaderVersion(q.version));
        response.read(at, q.version);
        return (JsonNode) Class.forName(MESSAGES + q.api.name + "ResponseDataJsonConverter")
            .getMethod("write", response.getClass(), short.class).invoke(null, response, q.version);
    }

    /** What names a thing in an answer, and what is said of it. */
    static final List<String> NAMES = List.of("name", "topic", "topicName", "topicId", "groupId", "partitionIndex", "partition",
        "index", "partitionId", "key", "resourceType", "resourceName", "transactionalId", "user", "producerId");

    static void facts(JsonNode node, String at, Cluster c, List<String> ret) {
        if (node.isArray())
            node.forEach(item -> facts(item, at, c, ret));
        if (!(node instanceof ObjectNode object))
            return;
        StringBuilder here = new StringBuilder(at);
        for (String name : NAMES)
            if (object.has(name) && object.get(name).isValueNode() && !(name.equals("producerId") && at.isEmpty())) {
                String value = object.get(name).asText();
                if (!value.equals("null") && !value.isEmpty() && !value.equals(ZERO))
                    here.append('/').append(c.names.getOrDefault(value, name.equals("topicId") && !value.startsWith("AAAAAAAAAA") ? "id" : value));
            }
        object.fields().forEachRemaining(f -> {
            if (f.getKey().endsWith("rrorCode") || f.getKey().endsWith("uthorizedOperations"))
                ret.add(here + " " + f.getKey() + "=" + f.getValue().asText());
            else if (f.getValue().isContainerNode())
                facts(f.getValue(), here.toString(), c, ret);
        });
    }

    // ---- chance ----

    static <T> T one(T[] of) {
        return of[random.nextInt(of.length)];
    }

    static String quoted(String[] of) {
        List<String> all = new ArrayList<>(List.of(of));
        Collections.shuffle(all, random);
        return "\"" + String.join("\",\"", all.subList(0, 1 + random.nextInt(all.size()))) + "\"";
    }

    /** `form` for some of the names, with %s for each. */
    static String each(String[] of, String form) {
        List<String> made = new ArrayList<>();
        for (String name : quoted(of).replace("\"", "").split(","))
            made.add(form.replace("%s", name));
        return "[" + String.join(",", made) + "]";
    }

    static Request within(int low, int high, String name, String json) {
        ApiMessageType api = api(name);
        int least = Math.max(low, api.lowestSupportedVersion()), most = Math.min(high, api.highestSupportedVersion(false));
        return new Request(api, (short) (least + random.nextInt(most - least + 1)), json, null);
    }

    static Request request(String name, String json) {
        return within(0, Short.MAX_VALUE, name, json);
    }

    static Request from(int least, String name, String json) {
        return within(least, Short.MAX_VALUE, name, json);
    }

    static Request until(int most, String name, String json) {
        return within(0, most, name, json);
    }

    static Request produce() {
        ProduceRequestData q = new ProduceRequestData().setAcks((short) (random.nextBoolean() ? 1 : -1)).setTimeoutMs(5000);
        for (String topic : quoted(TOPICS).replace("\"", "").split(",")) {
            ProduceRequestData.TopicProduceData t = new ProduceRequestData.TopicProduceData().setName(topic);
            for (int i = 0; i < 2; i++)
                t.partitionData().add(new ProduceRequestData.PartitionProduceData().setIndex(i)
                    .setRecords(MemoryRecords.withRecords(Compression.NONE, new SimpleRecord("v".getBytes()))));
            q.topicData().add(t);
        }
        return new Request(api("Produce"), (short) (3 + random.nextInt(10)), null, q);
    }

    static final String TOPIC = "\"name\":\"%s\",\"topic\":\"%s\",\"topicName\":\"%s\",\"topicId\":\"ID:%s\"";

    static String topics(String partition) {
        return each(TOPICS, "{" + TOPIC + ",\"partitions\":[" + partition.replace("#", "0") + "," + partition.replace("#", "1")
            + "],\"partitionIndexes\":[0,1]}");
    }

    static final String AT = "\"partition\":#,\"partitionIndex\":#";

    /** Of the broker, or, where the name begins with '!', of the controller. */
    static Map<String, java.util.function.Supplier<Request>> requests() {
        Map<String, java.util.function.Supplier<Request>> all = new TreeMap<>();
        String groupIds = "\"groupIds\":%s,\"groups\":%s,\"includeAuthorizedOperations\":%s";

        all.put("Produce", Acls::produce);
        all.put("Fetch", () -> request("Fetch", "{\"replicaId\":-1,\"maxWaitMs\":0,\"minBytes\":0,\"maxBytes\":1000000,"
            + "\"isolationLevel\":0,\"sessionId\":0,\"sessionEpoch\":-1,\"forgottenTopicsData\":[],\"rackId\":\"\",\"topics\":"
            + topics("{" + AT + ",\"currentLeaderEpoch\":-1,\"fetchOffset\":0,\"lastFetchedEpoch\":-1,\"logStartOffset\":-1,"
                + "\"partitionMaxBytes\":1000}") + "}"));
        all.put("ListOffsets", () -> request("ListOffsets", "{\"replicaId\":-1,\"isolationLevel\":0,\"timeoutMs\":1000,\"topics\":"
            + topics("{" + AT + ",\"currentLeaderEpoch\":-1,\"timestamp\":-1}") + "}"));
        all.put("OffsetForLeaderEpoch", () -> request("OffsetForLeaderEpoch", "{\"replicaId\":-2,\"topics\":"
            + topics("{" + AT + ",\"currentLeaderEpoch\":-1,\"leaderEpoch\":0}") + "}"));
        all.put("Metadata", () -> {
            boolean every = random.nextInt(4) == 0;
            String[] names = {"t1", "t2", "ta", "nope", "b/d"};
            return from(1, "Metadata", "{\"topics\":" + (every ? "null" : each(names, "{\"name\":\"%s\",\"topicId\":\"" + ZERO + "\"}"))
                + ",\"allowAutoTopicCreation\":false,\"includeClusterAuthorizedOperations\":true,"
                + "\"includeTopicAuthorizedOperations\":true}");
        });
        all.put("Metadata by id", () -> from(12, "Metadata", "{\"topics\":"
            + each(TOPICS, "{\"name\":null,\"topicId\":\"ID:%s\"}")
            + ",\"allowAutoTopicCreation\":false,\"includeTopicAuthorizedOperations\":true}"));
        all.put("Metadata that makes", () -> from(4, "Metadata", "{\"topics\":[{\"name\":\"b/d\",\"topicId\":\"" + ZERO + "\"}],"
            + "\"allowAutoTopicCreation\":true,\"includeClusterAuthorizedOperations\":false,"
            + "\"includeTopicAuthorizedOperations\":false}"));
        all.put("DescribeTopicPartitions", () -> request("DescribeTopicPartitions", "{\"topics\":"
            + (random.nextInt(4) == 0 ? "[]" : each(TOPICS, "{\"name\":\"%s\"}")) + ",\"responsePartitionLimit\":100,\"cursor\":null}"));
        all.put("DeleteRecords", () -> request("DeleteRecords", "{\"timeoutMs\":5000,\"topics\":" + topics("{" + AT + ",\"offset\":0}") + "}"));
        all.put("DescribeProducers", () -> request("DescribeProducers", "{\"topics\":" + topics("{" + AT + "}") + "}"));

        all.put("OffsetCommit", () -> request("OffsetCommit", "{\"groupId\":\"" + one(GROUPS)
            + "\",\"generationIdOrMemberEpoch\":-1,\"memberId\":\"\",\"groupInstanceId\":null,\"retentionTimeMs\":-1,\"topics\":"
            + topics("{" + AT + ",\"committedOffset\":0,\"committedLeaderEpoch\":-1,\"committedMetadata\":\"\"}") + "}"));
        all.put("OffsetFetch", () -> {
            boolean every = random.nextInt(3) == 0;
            String topics = every ? "null" : topics("{" + AT + "}");
            return random.nextBoolean()
                ? within(2, 7, "OffsetFetch", "{\"requireStable\":false,\"groupId\":\"" + one(GROUPS) + "\",\"topics\":" + topics
                    + ",\"groups\":[]}")
                : from(8, "OffsetFetch", "{\"requireStable\":false,\"groupId\":\"\",\"topics\":[],\"groups\":" + each(GROUPS,
                    "{\"groupId\":\"%s\",\"memberId\":null,\"memberEpoch\":-1,\"topics\":TOPICS}").replace("TOPICS", topics) + "}");
        });
        all.put("OffsetDelete", () -> request("OffsetDelete", "{\"groupId\":\"gone\",\"topics\":" + topics("{" + AT + "}") + "}"));
        all.put("FindCoordinator", () -> {
            int kind = random.nextInt(3);
            String[] keys = kind == 0 ? GROUPS : kind == 1 ? TRANSACTIONS : new String[] {"g1:" + NOBODY + ":0"};
            return kind < 2 && random.nextBoolean()
                ? within(1, 3, "FindCoordinator", "{\"key\":\"" + one(keys) + "\",\"keyType\":" + kind + ",\"coordinatorKeys\":[]}")
                : from(kind == 2 ? 6 : 4, "FindCoordinator", "{\"key\":\"\",\"keyType\":" + kind
                    + ",\"coordinatorKeys\":[" + quoted(keys) + "]}");
        });
        all.put("JoinGroup", () -> from(5, "JoinGroup", "{\"groupId\":\"" + one(GROUPS) + "\",\"sessionTimeoutMs\":10000,"
            + "\"rebalanceTimeoutMs\":10000,\"memberId\":\"\",\"groupInstanceId\":null,\"protocolType\":\"consumer\",\"reason\":null,"
            + "\"protocols\":[{\"name\":\"range\",\"metadata\":\"\"}]}"));
        all.put("SyncGroup", () -> request("SyncGroup", "{\"groupId\":\"" + one(GROUPS) + "\",\"generationId\":1,\"memberId\":\"m\","
            + "\"groupInstanceId\":null,\"protocolType\":\"consumer\",\"protocolName\":\"range\",\"assignments\":[]}"));
        all.put("Heartbeat", () -> request("Heartbeat", "{\"groupId\":\"" + one(GROUPS)
            + "\",\"generationId\":1,\"memberId\":\"m\",\"groupInstanceId\":null}"));
        all.put("LeaveGroup", () -> random.nextBoolean()
            ? until(2, "LeaveGroup", "{\"groupId\":\"" + one(GROUPS) + "\",\"memberId\":\"m\",\"members\":[]}")
            : from(3, "LeaveGroup", "{\"groupId\":\"" + one(GROUPS)
                + "\",\"memberId\":\"\",\"members\":[{\"memberId\":\"m\",\"groupInstanceId\":null,\"reason\":null}]}"));
        all.put("ListGroups", () -> request("ListGroups", "{\"statesFilter\":[],\"typesFilter\":[]}"));
        all.put("DeleteGroups", () -> request("DeleteGroups", "{\"groupsNames\":[" + quoted(new String[] {"gone", "g-", "h"}) + "]}"));
        for (String kind : new String[] {"DescribeGroups", "ConsumerGroupDescribe", "ShareGroupDescribe", "StreamsGroupDescribe"})
            all.put(kind, () -> {
                String some = "[" + quoted(GROUPS) + "]";
                return request(kind, "{" + String.format(groupIds, some, some, kind.equals("DescribeGroups") || random.nextBoolean()) + "}");
            });
        String member = "\"memberId\":\"AAAAAAAAAAAAAAAAAAAAEQ\",\"memberEpoch\":5,\"instanceId\":null,\"rackId\":null,"
            + "\"rebalanceTimeoutMs\":-1,\"subscribedTopicRegex\":null,\"serverAssignor\":null,\"topicPartitions\":null";
        for (String kind : new String[] {"ConsumerGroupHeartbeat", "ShareGroupHeartbeat"})
            all.put(kind, () -> request(kind, "{\"groupId\":\"" + one(GROUPS) + "\"," + member + ",\"subscribedTopicNames\":"
                + (random.nextBoolean() ? "null" : "[" + quoted(TOPICS) + "]") + "}"));
        all.put("StreamsGroupHeartbeat", () -> request("StreamsGroupHeartbeat", "{\"groupId\":\"" + one(GROUPS) + "\"," + member
            + ",\"endpointInformationEpoch\":0,\"activeTasks\":null,\"standbyTasks\":null,\"warmupTasks\":null,\"processId\":null,"
            + "\"userEndpoint\":null,\"clientTags\":null,\"taskOffsets\":null,\"taskEndOffsets\":null,\"shutdownApplication\":false,"
            + "\"topology\":null}"));
        all.put("ShareFetch", () -> request("ShareFetch", "{\"groupId\":\"" + one(GROUPS) + "\",\"memberId\":\"" + NOBODY
            + "\",\"shareSessionEpoch\":5,\"maxWaitMs\":0,\"minBytes\":0,\"maxBytes\":1000,\"maxRecords\":10,\"batchSize\":10,"
            + "\"shareAcquireMode\":0,\"isRenewAck\":false,\"forgottenTopicsData\":[],\"topics\":"
            + topics("{" + AT + ",\"acknowledgementBatches\":[]}") + "}"));
        all.put("ShareAcknowledge", () -> request("ShareAcknowledge", "{\"groupId\":\"" + one(GROUPS) + "\",\"memberId\":\"" + NOBODY
            + "\",\"shareSessionEpoch\":5,\"isRenewAck\":false,\"topics\":" + topics("{" + AT
                + ",\"acknowledgementBatches\":[{\"firstOffset\":0,\"lastOffset\":0,\"acknowledgeTypes\":[1]}]}") + "}"));
        all.put("DescribeShareGroupOffsets", () -> request("DescribeShareGroupOffsets", "{\"groups\":" + each(GROUPS,
            "{\"groupId\":\"%s\",\"topics\":" + (random.nextInt(3) == 0 ? "null" : each(TOPICS, "{\"topicName\":\"%s\",\"partitions\":[0]}")
                .replace("%s", "t1")) + "}") + "}"));
        all.put("AlterShareGroupOffsets", () -> request("AlterShareGroupOffsets", "{\"groupId\":\"altered\",\"topics\":"
            + each(TOPICS, "{\"topicName\":\"%s\",\"partitions\":[{\"partitionIndex\":0,\"startOffset\":0}]}") + "}"));
        all.put("DeleteShareGroupOffsets", () -> request("DeleteShareGroupOffsets", "{\"groupId\":\"gone\",\"topics\":"
            + each(TOPICS, "{\"topicName\":\"%s\"}") + "}"));
        for (String kind : new String[] {"Initialize", "Read", "Write", "Delete"}) {
            String topic = kind.equals("Initialize") ? NOBODY : "ID:t1"; // nothing is ever initialized, and so not read
            all.put(kind + "ShareGroupState", () -> request(kind + "ShareGroupState", "{\"groupId\":\"gone\",\"topics\":[{\"topicId\":\""
                + topic + "\",\"partitions\":[{\"partition\":0,\"stateEpoch\":0,\"leaderEpoch\":0,\"startOffset\":0,"
                + "\"stateBatches\":[],\"deliveryCompleteCount\":0}]}]}"));
        }

        String producer = "\"producerId\":99999,\"producerEpoch\":0";
        all.put("InitProducerId", () -> request("InitProducerId", "{\"transactionalId\":"
            + (random.nextInt(3) != 0 ? "null" : "\"" + one(TRANSACTIONS) + "\"")
            + ",\"transactionTimeoutMs\":60000,\"producerId\":-1,\"producerEpoch\":-1,\"enable2Pc\":false,\"keepPreparedTxn\":false}"));
        all.put("AddPartitionsToTxn", () -> until(3, "AddPartitionsToTxn", "{\"transactions\":[],\"v3AndBelowTransactionalId\":\""
            + one(TRANSACTIONS) + "\",\"v3AndBelowProducerId\":99999,\"v3AndBelowProducerEpoch\":0,\"v3AndBelowTopics\":"
            + each(TOPICS, "{\"name\":\"%s\",\"partitions\":[0,1]}") + "}"));
        all.put("AddPartitionsToTxn of brokers", () -> from(4, "AddPartitionsToTxn", "{\"transactions\":[{\"transactionalId\":\""
            + one(TRANSACTIONS) + "\"," + producer + ",\"verifyOnly\":true,\"topics\":[{\"name\":\"t1\",\"partitions\":[0]}]}]}"));
        all.put("AddOffsetsToTxn", () -> request("AddOffsetsToTxn", "{\"transactionalId\":\"" + one(TRANSACTIONS) + "\"," + producer
            + ",\"groupId\":\"" + one(GROUPS) + "\"}"));
        all.put("EndTxn", () -> request("EndTxn", "{\"transactionalId\":\"" + one(TRANSACTIONS) + "\"," + producer + ",\"committed\":true}"));
        all.put("TxnOffsetCommit", () -> request("TxnOffsetCommit", "{\"transactionalId\":\"" + one(TRANSACTIONS) + "\",\"groupId\":\""
            + one(GROUPS) + "\"," + producer + ",\"generationId\":7,\"memberId\":\"m\",\"groupInstanceId\":null,\"topics\":"
            + topics("{" + AT + ",\"committedOffset\":0,\"committedLeaderEpoch\":-1,\"committedMetadata\":\"\"}") + "}"));
        all.put("WriteTxnMarkers", () -> request("WriteTxnMarkers", "{\"markers\":[{" + producer + ",\"transactionResult\":true,"
            + "\"coordinatorEpoch\":0,\"transactionVersion\":0,\"topics\":[{\"name\":\"nope\",\"partitionIndexes\":[0]}]}]}"));
        all.put("DescribeTransactions", () -> request("DescribeTransactions", "{\"transactionalIds\":[" + quoted(TRANSACTIONS) + "]}"));
        all.put("ListTransactions", () -> request("ListTransactions",
            "{\"stateFilters\":[],\"producerIdFilters\":[],\"durationFilter\":-1,\"transactionalIdPattern\":null}"));

        String resources = "[{\"resourceType\":2,\"resourceName\":\"t1\",#},{\"resourceType\":4,\"resourceName\":\"1\",#},"
            + "{\"resourceType\":32,\"resourceName\":\"g1\",#},{\"resourceType\":2,\"resourceName\":\"ta\",#}]";
        all.put("DescribeConfigs", () -> request("DescribeConfigs", "{\"includeSynonyms\":false,\"includeDocumentation\":false,"
            + "\"resources\":" + resources.replace("#", "\"configurationKeys\":[\"cleanup.policy\"]") + "}"));
        String configs = resources.replace("{\"resourceType\":4,\"resourceName\":\"1\",#},", "");
        all.put("AlterConfigs", () -> request("AlterConfigs", "{\"validateOnly\":true,\"resources\":"
            + configs.replace("#", "\"configs\":[]") + "}"));
        all.put("IncrementalAlterConfigs", () -> request("IncrementalAlterConfigs", "{\"validateOnly\":true,\"resources\":"
            + configs.replace("#", "\"configs\":[]") + "}"));
        all.put("IncrementalAlterConfigs of loggers", () -> request("IncrementalAlterConfigs", "{\"validateOnly\":true,\"resources\":"
            + "[{\"resourceType\":8,\"resourceName\":\"1\",\"configs\":[]}]}"));
        all.put("ListConfigResources", () -> request("ListConfigResources", "{\"resourceTypes\":[]}"));
        all.put("DescribeClientQuotas", () -> request("DescribeClientQuotas", "{\"components\":[],\"strict\":false}"));
        all.put("AlterClientQuotas", () -> request("AlterClientQuotas", "{\"validateOnly\":true,\"entries\":[{\"entity\":[{\"entityType\":"
            + "\"user\",\"entityName\":\"u\"}],\"ops\":[{\"key\":\"producer_byte_rate\",\"value\":1000.0,\"remove\":false}]}]}"));
        all.put("DescribeUserScramCredentials", () -> request("DescribeUserScramCredentials", "{\"users\":[{\"name\":\"u\"}]}"));
        all.put("AlterUserScramCredentials", () -> request("AlterUserScramCredentials",
            "{\"deletions\":[{\"name\":\"u\",\"mechanism\":1}],\"upsertions\":[]}"));

        all.put("CreateTopics", () -> request("CreateTopics", "{\"timeoutMs\":5000,\"validateOnly\":true,\"topics\":"
            + each(new String[] {"t1", "tnew", "new", "b/d"}, "{\"name\":\"%s\",\"numPartitions\":1,\"replicationFactor\":1,"
                + "\"assignments\":[],\"configs\":[]}") + "}"));
        String[] absent = {"nope", "tx", "u"};
        all.put("DeleteTopics", () -> random.nextBoolean()
            ? until(5, "DeleteTopics", "{\"timeoutMs\":5000,\"topicNames\":[" + quoted(absent) + "],\"topics\":[]}")
            : from(6, "DeleteTopics", "{\"timeoutMs\":5000,\"topicNames\":[],\"topics\":"
                + each(absent, "{\"name\":\"%s\",\"topicId\":\"" + ZERO + "\"}") + "}"));
        all.put("CreatePartitions", () -> request("CreatePartitions", "{\"timeoutMs\":5000,\"validateOnly\":true,\"topics\":"
            + each(TOPICS, "{\"name\":\"%s\",\"count\":5,\"assignments\":null}") + "}"));
        all.put("ElectLeaders", () -> from(1, "ElectLeaders",
            "{\"electionType\":0,\"timeoutMs\":5000,\"topicPartitions\":[{\"topic\":\"t1\",\"partitions\":[0,1]}]}"));
        all.put("AlterPartitionReassignments", () -> request("AlterPartitionReassignments", "{\"timeoutMs\":5000,"
            + "\"allowReplicationFactorChange\":true,\"topics\":[{\"name\":\"nope\",\"partitions\":[{\"partitionIndex\":0,\"replicas\":[1]}]}]}"));
        all.put("ListPartitionReassignments", () -> request("ListPartitionReassignments", "{\"timeoutMs\":5000,\"topics\":null}"));
        all.put("AlterReplicaLogDirs", () -> request("AlterReplicaLogDirs",
            "{\"dirs\":[{\"path\":\"/nowhere\",\"topics\":[{\"name\":\"t1\",\"partitions\":[0,1]}]}]}"));
        all.put("DescribeLogDirs", () -> from(3, "DescribeLogDirs", "{\"topics\":[{\"topic\":\"t1\",\"partitions\":[0]}]}"));
        all.put("UpdateFeatures", () -> request("UpdateFeatures", "{\"timeoutMs\":5000,\"validateOnly\":true,\"featureUpdates\":["
            + "{\"feature\":\"no.such\",\"maxVersionLevel\":1,\"allowDowngrade\":false,\"upgradeType\":1}]}"));
        all.put("UnregisterBroker", () -> request("UnregisterBroker", "{\"brokerId\":99}"));
        all.put("DescribeQuorum", () -> request("DescribeQuorum",
            "{\"topics\":[{\"topicName\":\"__cluster_metadata\",\"partitions\":[{\"partitionIndex\":0}]}]}"));
        all.put("RemoveRaftVoter", () -> request("RemoveRaftVoter", "{\"clusterId\":\"other\",\"voterId\":7,\"voterDirectoryId\":\"" + NOBODY + "\"}"));
        all.put("DescribeCluster", () -> request("DescribeCluster",
            "{\"includeClusterAuthorizedOperations\":true,\"endpointType\":1,\"includeFencedBrokers\":false}"));
        all.put("DescribeAcls", () -> request("DescribeAcls", "{\"resourceTypeFilter\":2,\"resourceNameFilter\":null,\"patternTypeFilter\":1,"
            + "\"principalFilter\":null,\"hostFilter\":null,\"operation\":1,\"permissionType\":1}"));
        all.put("CreateAcls", () -> request("CreateAcls", "{\"creations\":[{\"resourceType\":2,\"resourceName\":\"\",\"resourcePatternType\":3,"
            + "\"principal\":\"User:a\",\"host\":\"*\",\"operation\":3,\"permissionType\":3}]}"));
        all.put("DeleteAcls", () -> request("DeleteAcls", "{\"filters\":[{\"resourceTypeFilter\":2,\"resourceNameFilter\":\"none\","
            + "\"patternTypeFilter\":3,\"principalFilter\":null,\"hostFilter\":null,\"operation\":1,\"permissionType\":1}]}"));

        all.put("!AllocateProducerIds", () -> request("AllocateProducerIds", "{\"brokerId\":99,\"brokerEpoch\":1}"));
        all.put("!BrokerHeartbeat", () -> request("BrokerHeartbeat", "{\"brokerId\":99,\"brokerEpoch\":1,\"currentMetadataOffset\":1,"
            + "\"wantFence\":false,\"wantShutDown\":false,\"offlineLogDirs\":[],\"cordonedLogDirs\":[]}"));
        all.put("!AlterPartition", () -> request("AlterPartition", "{\"brokerId\":99,\"brokerEpoch\":1,\"topics\":[{\"topicId\":\"" + NOBODY + "\",\"partitions\":[]}]}"));
        all.put("!AssignReplicasToDirs", () -> request("AssignReplicasToDirs", "{\"brokerId\":99,\"brokerEpoch\":1,\"directories\":[]}"));
        all.put("!DescribeCluster", () -> from(1, "DescribeCluster",
            "{\"includeClusterAuthorizedOperations\":true,\"endpointType\":2,\"includeFencedBrokers\":false}"));
        for (String name : new String[] {"DescribeQuorum", "DescribeAcls", "CreatePartitions", "CreateTopics", "DeleteTopics", "ElectLeaders",
                                         "AlterClientQuotas", "UnregisterBroker", "ListPartitionReassignments"})
            all.put("!" + name, all.get(name));
        return all;
    }

    // ---- ACLs ----

    static String acl(int type, String name, int pattern, String who, String host, int operation, int permission) {
        return String.format("{\"resourceType\":%d,\"resourceName\":\"%s\",\"resourcePatternType\":%d,\"principal\":\"%s\",\"host\":\"%s\","
            + "\"operation\":%d,\"permissionType\":%d}", type, name, pattern, who, host, operation, permission);
    }

    /** One that leaves the nodes and the admin what they need: they come from another address. */
    static String randomAcl() {
        int type = random.nextInt(10);
        type = type < 4 ? 2 : type < 6 ? 3 : type < 8 ? 4 : type < 9 ? 5 : 6 + random.nextInt(2);
        boolean cluster = type == 4, denied = random.nextInt(4) == 0;
        String[] names = type == 2 ? new String[] {"t1", "t2", "ta", "tb", "t", "nope", "*", "n", "u", "u1", "u2"}
            : type == 3 ? new String[] {"g1", "g2", "g", "h1", "h", "*"} : type == 5 ? new String[] {"x1", "x", "y", "*"} : new String[] {"any"};
        String host = random.nextInt(3) == 0 && !cluster ? "*" : one(clients);
        String[] who = {"User:ANONYMOUS", "User:ANONYMOUS", "User:*", "User:other"};
        return acl(type, cluster ? "kafka-cluster" : one(names), !cluster && random.nextInt(3) == 0 ? 4 : 3, one(who), host,
            2 + random.nextInt(14), denied ? 2 : 3);
    }

    static final String ALL_ACLS = "{\"resourceTypeFilter\":1,\"resourceNameFilter\":null,\"patternTypeFilter\":1,\"principalFilter\":null,"
        + "\"hostFilter\":null,\"operation\":1,\"permissionType\":1";

    static JsonNode latest(Cluster c, String admin, boolean controls, String name, String json) throws Exception {
        ApiMessageType api = api(name);
        return c.ask(admin, controls, new Request(api, api.highestSupportedVersion(false), json, null));
    }

    static JsonNode latest(Cluster c, String admin, String name, String json) throws Exception {
        return latest(c, admin, false, name, json);
    }

    static int count(Cluster c, String admin, boolean controls) throws Exception {
        int n = 0;
        for (JsonNode resource : latest(c, admin, controls, "DescribeAcls", ALL_ACLS + "}").get("resources"))
            n += resource.get("acls").size();
        return n;
    }

    static void waitUntil(String what, java.util.concurrent.Callable<Boolean> condition) throws Exception {
        for (long end = System.nanoTime() + 60_000_000_000L; !condition.call(); Thread.sleep(5))
            if (System.nanoTime() > end)
                throw new IllegalStateException("not within 60 s: " + what);
    }

    /** Waits until the authorizers of the broker and of the controller hold this many ACLs. */
    static void settle(Cluster c, String admin, int acls) throws Exception {
        waitUntil(c.broker + " has " + acls + " ACLs", () -> count(c, admin, false) == acls);
        waitUntil(c.controller + " has " + acls + " ACLs", () -> count(c, admin, true) == acls);
    }

    /** Waits until the coordinators have loaded and the broker has a block of producer ids. */
    static void waitForCoordinators(Cluster c, String admin) throws Exception {
        String[][] probes = {
            {"DescribeGroups", "{\"groups\":[\"g1\"],\"includeAuthorizedOperations\":false}"},
            {"DescribeTransactions", "{\"transactionalIds\":[\"x1\"]}"},
            {"ReadShareGroupStateSummary", "{\"groupId\":\"gone\",\"topics\":[{\"topicId\":\"ID:t1\","
                + "\"partitions\":[{\"partition\":0,\"leaderEpoch\":0}]}]}"},
            // The broker requests its first block on demand; the loop ends with the first id that it hands out.
            {"InitProducerId", "{\"transactionalId\":null,\"transactionTimeoutMs\":60000,\"producerId\":-1,"
                + "\"producerEpoch\":-1,\"enable2Pc\":false,\"keepPreparedTxn\":false}"}};
        for (String[] probe : probes)
            waitUntil(c.broker + " is ready for " + probe[0], () -> latest(c, admin, probe[0], probe[1])
                .findValues("errorCode").stream().noneMatch(e -> COORDINATOR_NOT_READY.contains(e.asInt())));
    }

    /** Those of the last round go but for the admin's own. */
    static int replace(Cluster c, String admin, List<String> acls) throws Exception {
        String filters = "";
        for (String host : clients)
            filters += ALL_ACLS.replace("\"hostFilter\":null", "\"hostFilter\":\"" + host + "\"") + "},";
        latest(c, admin, "DeleteAcls", "{\"filters\":[" + filters + ALL_ACLS.replace("\"hostFilter\":null", "\"hostFilter\":\"*\"") + "}]}");
        settle(c, admin, 1);
        if (acls.isEmpty())
            return 1;
        for (JsonNode result : latest(c, admin, "CreateAcls", "{\"creations\":[" + String.join(",", acls) + "]}").get("results"))
            if (result.get("errorCode").asInt() != 0)
                throw new IllegalStateException(result.toString());
        int n = 1 + (int) acls.stream().distinct().count();
        settle(c, admin, n);
        return n;
    }

    // ---- a run ----

    static void prepare(Cluster c, String admin) throws Exception {
        latest(c, admin, "CreateAcls", "{\"creations\":[" + acl(4, "kafka-cluster", 3, "User:ANONYMOUS", admin, 2, 3) + "]}");
        replace(c, admin, List.of());
        String topics = "";
        for (String name : THERE)
            topics += (topics.isEmpty() ? "" : ",") + "{\"name\":\"" + name
                + "\",\"numPartitions\":2,\"replicationFactor\":1,\"assignments\":[],\"configs\":[]}";
        latest(c, admin, "CreateTopics", "{\"timeoutMs\":10000,\"validateOnly\":false,\"topics\":[" + topics + "]}");
        for (int kind = 0; kind < 3; kind++) {
            String key = kind == 2 ? "g1:" + NOBODY + ":0" : "g1";
            String find = "{\"keyType\":" + kind + ",\"coordinatorKeys\":[\"" + key + "\"]}";
            for (int i = 0; latest(c, admin, "FindCoordinator", find).get("coordinators").get(0).get("errorCode").asInt() != 0; i++) {
                if (i > 600)
                    throw new IllegalStateException("no coordinator at " + c.broker);
                Thread.sleep(100);
            }
        }
        for (String name : THERE)
            for (int i = 0; i < 600 && !c.ids.containsKey(name); i++) {
                JsonNode t = latest(c, admin, "Metadata", "{\"topics\":[{\"name\":\"" + name + "\",\"topicId\":\"" + ZERO
                    + "\"}],\"allowAutoTopicCreation\":false,\"includeTopicAuthorizedOperations\":false}").get("topics").get(0);
                if (t.get("errorCode").asInt() == 0) {
                    c.ids.put(name, t.get("topicId").asText());
                    c.names.put(t.get("topicId").asText(), "id of " + name);
                }
                Thread.sleep(20);
            }
        waitForCoordinators(c, admin);
    }

    /** One question of a round, and what both said. */
    static final class Question {
        final String kind, from;
        final Request request;
        final List<List<String>> facts = new ArrayList<>();

        Question(String kind, String from, Request request) {
            this.kind = kind;
            this.from = from;
            this.request = request;
            facts.add(null);
            facts.add(null);
        }

        boolean controls() {
            return kind.startsWith("!");
        }

        void said(int which, JsonNode answer, Cluster c) {
            List<String> found = new ArrayList<>();
            facts(answer, "", c, found);
            Collections.sort(found);
            facts.set(which, found);
        }

        boolean isSame() {
            return facts.get(0) != null && facts.get(0).equals(facts.get(1));
        }
    }

    /**
     * Pipelines the questions of one connection. A server handles them in order, so if it hangs up on one, it has
     * not handled the later ones: those go to a new connection.
     */
    static void ask(Cluster c, int which, List<Question> all) throws Exception {
        String from = all.get(0).from, to = all.get(0).controls() ? c.controller : c.broker;
        for (int next = 0; next < all.size();) {
            Socket s = c.socket(from, to);
            ByteArrayOutputStream out = new ByteArrayOutputStream();
            for (Question q : all.subList(next, all.size()))
                out.write(frame(q.request, c));
            s.getOutputStream().write(out.toByteArray());
            DataInputStream in = new DataInputStream(new BufferedInputStream(s.getInputStream()));
            try {
                for (; next < all.size(); next++)
                    all.get(next).said(which, read(all.get(next).request, in, c), c);
            } catch (java.io.EOFException | java.net.SocketException e) {
                c.forget(from, to);
                all.get(next++).said(which, JSON.createObjectNode().put("errorCode", "closed"), c);
            }
        }
    }

    /** Asks each question once. Some create groups or transactions, so both clusters get them in the same order. */
    static void askAll(Cluster[] both, List<Question> all) throws Exception {
        Map<String, List<Question>> byConnection = new TreeMap<>();
        for (Question q : all)
            byConnection.computeIfAbsent(q.from + q.controls(), x -> new ArrayList<>()).add(q);
        for (int i = 0; i < 2; i++)
            for (List<Question> some : byConnection.values())
                ask(both[i], i, some);
    }

    public static void main(String[] words) throws Exception {
        long end = System.nanoTime() + Long.parseLong(words[1]) * 1_000_000_000L, seed = Long.parseLong(words[0]);
        String admin = words[2];
        Cluster[] both = {new Cluster(words[4], words[5]), new Cluster(words[6], words[7])};
        ObjectNode told = JSON.createObjectNode(), apis = told.putObject("apis");
        Map<String, Integer> counted = new TreeMap<>(), different = new TreeMap<>();
        int answers = 0, rounds = 0;

        random = new Random(seed);
        clients = words[3].split(",");
        for (Cluster c : both)
            prepare(c, admin);
        var requests = new ArrayList<>(requests().entrySet());
        String only = System.getenv("KLAMM_ONLY");
        if (only != null)
            requests.removeIf(e -> !e.getKey().equals(only));
        Set<String> never = new TreeSet<>(requests().keySet());
        for (; System.nanoTime() < end; rounds++) {
            List<String> acls = new ArrayList<>();
            for (int n = random.nextInt(16); n > 0; n--)
                acls.add(randomAcl());
            for (Cluster c : both)
                replace(c, admin, acls);
            List<Question> questions = new ArrayList<>();
            while (questions.size() < REQUESTS) {
                var kind = requests.get(random.nextInt(requests.size()));
                Request q = kind.getValue().get();
                if (isWritable(q, both[0]))
                    questions.add(new Question(kind.getKey(), one(clients), q));
            }
            askAll(both, questions);
            for (Question q : questions) {
                List<String> facts = q.facts.get(0);
                never.remove(q.kind);
                answers += facts.size();
                for (String fact : facts)
                    if (fact.contains("rrorCode="))
                        counted.merge(q.kind + " " + fact.substring(fact.indexOf("rrorCode=") + 9), 1, Integer::sum);
                if (q.isSame())
                    continue;
                if (different.merge(q.kind, 1, Integer::sum) == 1 && different.size() <= DIFFERENCES_MAX) {
                    ObjectNode d = told.withArray("differences").addObject();
                    d.put("api", q.kind + " v" + q.request.version).put("from", q.from).put("request", String.valueOf(q.request.json))
                        .put("acls", String.join("\n", acls));
                    d.put("apache", String.valueOf(facts)).put("klamm", String.valueOf(q.facts.get(1)));
                }
            }
        }
        told.put("never", String.join(", ", never)).put("answers", answers).put("rounds", rounds).put("seed", seed);
        told.set("different", JSON.valueToTree(different));
        apis.setAll((ObjectNode) JSON.valueToTree(counted));
        System.out.println(told);
    }
}
