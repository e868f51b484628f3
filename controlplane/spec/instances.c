#include "controlplane/spec/instances.h"

#include <stddef.h>
#include <string.h>

/* MSK has no t3.small with KRaft, klamm does. */
static const struct instance_type types[] = {
    { "kafka.t3.small", 2, 2, 5000, 300, 300, 0, 0, 0, 0 },
    { "kafka.m5.large", 2, 8, 10000, 1000, 1500, 0, 0, 0, 0 },
    { "kafka.m5.xlarge", 4, 16, 10000, 1000, 1500, 0, 0, 0, 0 },
    { "kafka.m5.2xlarge", 8, 32, 10000, 2000, 3000, 0, 0, 0, 0 },
    { "kafka.m5.4xlarge", 16, 64, 10000, 4000, 6000, 593, 0, 0, 0 },
    { "kafka.m5.8xlarge", 32, 128, 10000, 4000, 6000, 850, 0, 0, 0 },
    { "kafka.m5.12xlarge", 48, 192, 12000, 4000, 6000, 1000, 0, 0, 0 },
    { "kafka.m5.16xlarge", 64, 256, 20000, 4000, 6000, 1000, 0, 0, 0 },
    { "kafka.m5.24xlarge", 96, 384, 25000, 4000, 6000, 1000, 0, 0, 0 },
    { "kafka.m7g.large", 2, 8, 12500, 1000, 1500, 0, 0, 0, 0 },
    { "kafka.m7g.xlarge", 4, 16, 15000, 1000, 1500, 0, 0, 0, 0 },
    { "kafka.m7g.2xlarge", 8, 32, 15000, 2000, 3000, 312, 0, 0, 0 },
    { "kafka.m7g.4xlarge", 16, 64, 15000, 4000, 6000, 625, 0, 0, 0 },
    { "kafka.m7g.8xlarge", 32, 128, 15000, 4000, 6000, 1000, 0, 0, 0 },
    { "kafka.m7g.12xlarge", 48, 192, 22500, 4000, 6000, 1000, 0, 0, 0 },
    { "kafka.m7g.16xlarge", 64, 256, 30000, 4000, 6000, 1000, 0, 0, 0 },
    { "express.m7g.large", 2, 8, 12500, 1000, 1500, 0, 50, 23400, 58500 },
    { "express.m7g.xlarge", 4, 16, 15000, 1000, 2000, 0, 100, 46800, 117000 },
    { "express.m7g.2xlarge", 8, 32, 15000, 2500, 4000, 0, 200, 93700, 234200 },
    { "express.m7g.4xlarge", 16, 64, 15000, 6000, 8000, 0, 400, 187500, 468700 },
    { "express.m7g.8xlarge", 32, 128, 15000, 12000, 16000, 0, 800, 375000, 937500 },
    { "express.m7g.12xlarge", 48, 192, 22500, 16000, 24000, 0, 1200, 562500, 1406200 },
    { "express.m7g.16xlarge", 64, 256, 30000, 20000, 32000, 0, 1600, 750000, 1875000 },
};

const struct instance_type *instance_type_find(const char *name)
{
    for (size_t i = 0; name && i < sizeof(types) / sizeof(types[0]); i++)
        if (strcmp(types[i].name, name) == 0)
            return &types[i];
    return NULL;
}

const struct instance_type *instance_type_at(unsigned i)
{
    return i < sizeof(types) / sizeof(types[0]) ? &types[i] : NULL;
}
