#include "api/agent/metric_catalog.h"

#include <string.h>

#include "common/mem.h"

#define KAFKA "AWS/Kafka"
#define KLAMM "Klamm"

static const struct metric_shape controller = { .is_of_controller = true, .is_single = true };
static const struct metric_shape cluster = { 0 };
static const struct metric_shape broker = { .has_broker_id = true };
static const struct metric_shape topic = { .has_broker_id = true, .labels_n = 1, .labels = { "Topic" } };
static const struct metric_shape authentication = { .has_broker_id = true, .labels_n = 1,
                                                    .labels = { "Client Authentication" } };
static const struct metric_shape group = { .is_single = true, .labels_n = 2,
                                           .labels = { "Consumer Group", "Topic" } };
static const struct metric_shape partition = { .is_single = true, .labels_n = 3,
                                               .labels = { "Consumer Group", "Topic", "Partition" } };

/* Sorted by name, as strcmp orders them. */
static const struct metric_definition catalog[] = {
    { KAFKA, "ActiveControllerCount", "Count", &controller, METRIC_LEVEL_DEFAULT },
    { KAFKA, "BytesInPerSec", "Bytes/Second", &broker, METRIC_LEVEL_DEFAULT },
    { KAFKA, "BytesInPerSec", "Bytes/Second", &topic, METRIC_LEVEL_DEFAULT },
    { KAFKA, "BytesOutPerSec", "Bytes/Second", &broker, METRIC_LEVEL_DEFAULT },
    { KAFKA, "BytesOutPerSec", "Bytes/Second", &topic, METRIC_LEVEL_DEFAULT },
    { KAFKA, "ClientConnectionCount", "Count", &authentication, METRIC_LEVEL_DEFAULT },
    { KAFKA, "ClientConnectionCount", "Count", &broker, METRIC_LEVEL_DEFAULT },
    { KAFKA, "ConnectionCloseRate", "Count/Second", &broker, METRIC_LEVEL_BROKER },
    { KAFKA, "ConnectionCount", "Count", &broker, METRIC_LEVEL_DEFAULT },
    { KAFKA, "ConnectionCreationRate", "Count/Second", &broker, METRIC_LEVEL_BROKER },
    { KAFKA, "CpuIdle", "Percent", &broker, METRIC_LEVEL_DEFAULT },
    { KAFKA, "CpuIoWait", "Percent", &broker, METRIC_LEVEL_DEFAULT },
    { KAFKA, "CpuSystem", "Percent", &broker, METRIC_LEVEL_DEFAULT },
    { KAFKA, "CpuUser", "Percent", &broker, METRIC_LEVEL_DEFAULT },
    { KAFKA, "EstimatedMaxTimeLag", "Seconds", &group, METRIC_LEVEL_DEFAULT },
    { KAFKA, "EstimatedTimeLag", "Seconds", &partition, METRIC_LEVEL_PARTITION },
    { KAFKA, "FetchConsumerLocalTimeMsMean", "Milliseconds", &broker, METRIC_LEVEL_BROKER },
    { KLAMM, "FetchConsumerLocalTimeMsP99", "Milliseconds", &broker, METRIC_LEVEL_DEFAULT },
    { KAFKA, "FetchConsumerRequestQueueTimeMsMean", "Milliseconds", &broker, METRIC_LEVEL_BROKER },
    { KAFKA, "FetchConsumerResponseQueueTimeMsMean", "Milliseconds", &broker, METRIC_LEVEL_BROKER },
    { KAFKA, "FetchConsumerResponseSendTimeMsMean", "Milliseconds", &broker, METRIC_LEVEL_BROKER },
    { KAFKA, "FetchConsumerTotalTimeMsMean", "Milliseconds", &broker, METRIC_LEVEL_BROKER },
    { KLAMM, "FetchConsumerTotalTimeMsP50", "Milliseconds", &broker, METRIC_LEVEL_DEFAULT },
    { KLAMM, "FetchConsumerTotalTimeMsP99", "Milliseconds", &broker, METRIC_LEVEL_DEFAULT },
    { KAFKA, "FetchFollowerLocalTimeMsMean", "Milliseconds", &broker, METRIC_LEVEL_BROKER },
    { KAFKA, "FetchFollowerRequestQueueTimeMsMean", "Milliseconds", &broker, METRIC_LEVEL_BROKER },
    { KAFKA, "FetchFollowerResponseQueueTimeMsMean", "Milliseconds", &broker, METRIC_LEVEL_BROKER },
    { KAFKA, "FetchFollowerResponseSendTimeMsMean", "Milliseconds", &broker, METRIC_LEVEL_BROKER },
    { KAFKA, "FetchFollowerTotalTimeMsMean", "Milliseconds", &broker, METRIC_LEVEL_BROKER },
    { KAFKA, "FetchThrottleTime", "Milliseconds", &broker, METRIC_LEVEL_BROKER },
    { KAFKA, "GlobalPartitionCount", "Count", &controller, METRIC_LEVEL_DEFAULT },
    { KAFKA, "GlobalTopicCount", "Count", &controller, METRIC_LEVEL_DEFAULT },
    { KAFKA, "IAMNumberOfConnectionRequests", "Count/Second", &broker, METRIC_LEVEL_BROKER },
    { KAFKA, "KafkaAppLogsDiskUsed", "Percent", &broker, METRIC_LEVEL_DEFAULT },
    { KAFKA, "KafkaDataLogsDiskUsed", "Percent", &broker, METRIC_LEVEL_DEFAULT },
    { KAFKA, "KafkaDataLogsDiskUsed", "Percent", &cluster, METRIC_LEVEL_DEFAULT },
    { KAFKA, "LeaderCount", "Count", &broker, METRIC_LEVEL_DEFAULT },
    { KAFKA, "MaxOffsetLag", "Count", &group, METRIC_LEVEL_DEFAULT },
    { KAFKA, "MemoryBuffered", "Bytes", &broker, METRIC_LEVEL_DEFAULT },
    { KAFKA, "MemoryCached", "Bytes", &broker, METRIC_LEVEL_DEFAULT },
    { KAFKA, "MemoryFree", "Bytes", &broker, METRIC_LEVEL_DEFAULT },
    { KAFKA, "MemoryUsed", "Bytes", &broker, METRIC_LEVEL_DEFAULT },
    { KAFKA, "MessagesInPerSec", "Count/Second", &broker, METRIC_LEVEL_DEFAULT },
    { KAFKA, "MessagesInPerSec", "Count/Second", &topic, METRIC_LEVEL_TOPIC },
    { KLAMM, "MessagesInPerSec", "Count/Second", &topic, METRIC_LEVEL_DEFAULT },
    { KAFKA, "NetworkProcessorAvgIdlePercent", "None", &broker, METRIC_LEVEL_BROKER },
    { KAFKA, "NetworkRxDropped", "Count", &broker, METRIC_LEVEL_DEFAULT },
    { KAFKA, "NetworkRxErrors", "Count", &broker, METRIC_LEVEL_DEFAULT },
    { KAFKA, "NetworkRxPackets", "Count", &broker, METRIC_LEVEL_DEFAULT },
    { KAFKA, "NetworkTxDropped", "Count", &broker, METRIC_LEVEL_DEFAULT },
    { KAFKA, "NetworkTxErrors", "Count", &broker, METRIC_LEVEL_DEFAULT },
    { KAFKA, "NetworkTxPackets", "Count", &broker, METRIC_LEVEL_DEFAULT },
    { KAFKA, "OfflinePartitionsCount", "Count", &controller, METRIC_LEVEL_DEFAULT },
    { KAFKA, "OffsetLag", "Count", &partition, METRIC_LEVEL_PARTITION },
    { KAFKA, "PartitionCount", "Count", &broker, METRIC_LEVEL_DEFAULT },
    { KAFKA, "ProduceLocalTimeMsMean", "Milliseconds", &broker, METRIC_LEVEL_BROKER },
    { KAFKA, "ProduceRequestQueueTimeMsMean", "Milliseconds", &broker, METRIC_LEVEL_BROKER },
    { KAFKA, "ProduceResponseQueueTimeMsMean", "Milliseconds", &broker, METRIC_LEVEL_BROKER },
    { KAFKA, "ProduceResponseSendTimeMsMean", "Milliseconds", &broker, METRIC_LEVEL_BROKER },
    { KAFKA, "ProduceThrottleTime", "Milliseconds", &broker, METRIC_LEVEL_BROKER },
    { KAFKA, "ProduceTotalTimeMsMean", "Milliseconds", &broker, METRIC_LEVEL_DEFAULT },
    { KLAMM, "ProduceTotalTimeMsP50", "Milliseconds", &broker, METRIC_LEVEL_DEFAULT },
    { KLAMM, "ProduceTotalTimeMsP99", "Milliseconds", &broker, METRIC_LEVEL_DEFAULT },
    { KLAMM, "ReactorUtilization", "Percent", &broker, METRIC_LEVEL_DEFAULT },
    { KAFKA, "RemoteCopyBytesPerSec", "Bytes/Second", &broker, METRIC_LEVEL_BROKER },
    { KAFKA, "RemoteCopyBytesPerSec", "Bytes/Second", &topic, METRIC_LEVEL_TOPIC },
    { KAFKA, "RemoteCopyErrorsPerSec", "Count/Second", &broker, METRIC_LEVEL_BROKER },
    { KAFKA, "RemoteCopyErrorsPerSec", "Count/Second", &topic, METRIC_LEVEL_TOPIC },
    { KAFKA, "RemoteCopyLagBytes", "Bytes", &broker, METRIC_LEVEL_BROKER },
    { KAFKA, "RemoteCopyLagBytes", "Bytes", &topic, METRIC_LEVEL_TOPIC },
    { KAFKA, "RemoteCopyRequestsPerSec", "Count/Second", &broker, METRIC_LEVEL_BROKER },
    { KAFKA, "RemoteCopyRequestsPerSec", "Count/Second", &topic, METRIC_LEVEL_TOPIC },
    { KAFKA, "RemoteFetchBytesPerSec", "Bytes/Second", &broker, METRIC_LEVEL_BROKER },
    { KAFKA, "RemoteFetchBytesPerSec", "Bytes/Second", &topic, METRIC_LEVEL_TOPIC },
    { KAFKA, "RemoteFetchErrorsPerSec", "Count/Second", &broker, METRIC_LEVEL_BROKER },
    { KAFKA, "RemoteFetchErrorsPerSec", "Count/Second", &topic, METRIC_LEVEL_TOPIC },
    { KAFKA, "RemoteFetchRequestsPerSec", "Count/Second", &broker, METRIC_LEVEL_BROKER },
    { KAFKA, "RemoteFetchRequestsPerSec", "Count/Second", &topic, METRIC_LEVEL_TOPIC },
    { KAFKA, "RemoteLogSizeBytes", "Bytes", &broker, METRIC_LEVEL_BROKER },
    { KAFKA, "RemoteLogSizeBytes", "Bytes", &topic, METRIC_LEVEL_TOPIC },
    { KAFKA, "ReplicationBytesInPerSec", "Bytes/Second", &broker, METRIC_LEVEL_BROKER },
    { KAFKA, "ReplicationBytesOutPerSec", "Bytes/Second", &broker, METRIC_LEVEL_BROKER },
    { KAFKA, "RequestBytesMean", "Bytes", &broker, METRIC_LEVEL_DEFAULT },
    { KLAMM, "RequestErrorsPerSec", "Count/Second", &broker, METRIC_LEVEL_DEFAULT },
    { KAFKA, "RequestHandlerAvgIdlePercent", "None", &broker, METRIC_LEVEL_BROKER },
    { KLAMM, "RestorePointAge", "Seconds", &controller, METRIC_LEVEL_DEFAULT },
    { KAFKA, "RootDiskUsed", "Percent", &broker, METRIC_LEVEL_DEFAULT },
    { KAFKA, "StorageUsed", "Bytes", &controller, METRIC_LEVEL_DEFAULT },
    { KAFKA, "SumOffsetLag", "Count", &group, METRIC_LEVEL_DEFAULT },
    { KAFKA, "SwapFree", "Bytes", &broker, METRIC_LEVEL_DEFAULT },
    { KAFKA, "SwapUsed", "Bytes", &broker, METRIC_LEVEL_DEFAULT },
    { KAFKA, "TrafficBytes", "Bytes", &broker, METRIC_LEVEL_BROKER },
    { KAFKA, "UnderMinIsrPartitionCount", "Count", &broker, METRIC_LEVEL_DEFAULT },
    { KAFKA, "UnderReplicatedPartitions", "Count", &broker, METRIC_LEVEL_DEFAULT },
    { KAFKA, "VolumeQueueLength", "Count", &broker, METRIC_LEVEL_BROKER },
    { KAFKA, "VolumeReadBytes", "Bytes", &broker, METRIC_LEVEL_BROKER },
    { KAFKA, "VolumeReadOps", "Count", &broker, METRIC_LEVEL_BROKER },
    { KAFKA, "VolumeTotalReadTime", "Seconds", &broker, METRIC_LEVEL_BROKER },
    { KAFKA, "VolumeTotalWriteTime", "Seconds", &broker, METRIC_LEVEL_BROKER },
    { KAFKA, "VolumeWriteBytes", "Bytes", &broker, METRIC_LEVEL_BROKER },
    { KAFKA, "VolumeWriteOps", "Count", &broker, METRIC_LEVEL_BROKER },
};

enum metric_level metric_level_parse(const char *name)
{
    static const char *const names[] = { [METRIC_LEVEL_BROKER] = "PER_BROKER",
                                         [METRIC_LEVEL_TOPIC] = "PER_TOPIC_PER_BROKER",
                                         [METRIC_LEVEL_PARTITION] = "PER_TOPIC_PER_PARTITION" };

    for (size_t i = METRIC_LEVEL_BROKER; name && i < ARRAY_LEN(names); i++)
        if (strcmp(name, names[i]) == 0)
            return (enum metric_level)i;
    return METRIC_LEVEL_DEFAULT;
}

static size_t find_first(const char *name)
{
    size_t low = 0, high = ARRAY_LEN(catalog);

    while (low < high) {
        size_t middle = (low + high) / 2;

        if (strcmp(catalog[middle].name, name) < 0)
            low = middle + 1;
        else
            high = middle;
    }
    return low;
}

const struct metric_definition *metric_catalog_next(const struct metric_definition *after, const char *name,
                                                    size_t labels_n, enum metric_level level)
{
    size_t i = after ? (size_t)(after - catalog) + 1 : find_first(name);

    for (; i < ARRAY_LEN(catalog) && strcmp(catalog[i].name, name) == 0; i++)
        if (catalog[i].shape->labels_n == labels_n && catalog[i].level <= level)
            return &catalog[i];
    return NULL;
}
