/* size_lookup - klamm's own timestamps in a ListOffsets request, which ask a leader for a partition's size.
 *
 * The response has the number of bytes as its `offset`, or -1 while the leader does not know it. Other
 * brokers answer UNSUPPORTED_VERSION. DescribeLogDirs covers only the local logs. */
#ifndef KLAMM_API_KAFKA_SIZE_LOOKUP_H
#define KLAMM_API_KAFKA_SIZE_LOOKUP_H

enum {
    KF_LOOKUP_REMOTE_BYTES = -1000001, /* of the records in the object store, which can also be local */
    KF_LOOKUP_TOTAL_BYTES = -1000002,  /* of the local log, and of the records that are only remote */
};

#endif
