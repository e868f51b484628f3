#include <stdio.h>

#include "api/cli/dev/dev.h"

static void print_aws(const struct dev *d)
{
    OWNED_MEM char *path = dev_path(d, "env");
    OWNED_MEM char *env = dev_quoted(path), *programs = dev_quoted(d->programs);

    printf("AWS CLI and the klamm command:\n"
           "  . %s\n"
           "  aws kafka list-clusters-v2\n"
           "  aws kafka get-bootstrap-brokers --cluster-arn %s\n"
           "  %s/klamm cluster list\n"
           "  %s/klamm console     # a link to the web console\n\n",
           env, d->arn, programs, programs);
    printf("boto3 (after sourcing the env file above):\n"
           "  python3 -c \"import boto3; "
           "print(boto3.client('kafka').list_clusters_v2()['ClusterInfoList'])\"\n\n");
}

static void print_kafka(const struct dev *d)
{
    printf("kcat:\n"
           "  echo hello | kcat -b %s -t klamm-dev -P -p 0\n"
           "  kcat -b %s -t klamm-dev -C -p 0 -o beginning -e\n\n",
           d->bootstrap, d->bootstrap);
    printf("Apache Kafka's tools:\n"
           "  kafka-topics.sh --bootstrap-server %s --create --topic orders --partitions 6\n"
           "  kafka-console-producer.sh --bootstrap-server %s --topic orders\n"
           "  kafka-console-consumer.sh --bootstrap-server %s --topic orders --partition 0 "
           "--from-beginning\n\n",
           d->bootstrap, d->bootstrap, d->bootstrap);
}

static void print_way(const struct dev *d, const char *name, const char *bootstrap)
{
    if (*bootstrap)
        printf("  kafka-topics.sh --bootstrap-server %s --command-config %s/clients/%s.properties "
               "--list\n",
               bootstrap, d->dir, name);
}

static void print_secure(const struct dev *d)
{
    if (!*d->tls && !*d->scram && !*d->iam)
        return;
    printf("With TLS%s (%s/clients contains ca.pem and truststore.p12, password changeit):\n",
           *d->scram ? ", SCRAM and IAM" : "", d->dir);
    print_way(d, "tls", d->tls);
    print_way(d, "scram", d->scram);
    print_way(d, "iam", d->iam);
    if (*d->tls)
        printf("  kcat -b %s -X security.protocol=ssl -X ssl.ca.location=%s/clients/ca.pem -L\n", d->tls,
               d->dir);
    printf("\n");
}

static void print_failover(const struct dev *d)
{
    OWNED_MEM char *programs = dev_quoted(d->programs), *dir = dev_quoted(d->dir);

    printf("Failover test: kill a process while a producer writes, and measure how long writes pause.\n"
           "You can kill broker-1 to broker-%d, controller-10001 and up, agent-%s or klammd.\n"
           "Add --times N to repeat the test.\n"
           "  %s/klamm failover broker-1 --data-dir %s\n"
           "  %s/klamm failover controller-10001 --data-dir %s\n"
           "  %s/klamm failover agent-%s --data-dir %s\n\n",
           (int)d->brokers, d->zone[0], programs, dir, programs, dir, programs, d->zone[0], dir);
}

static void print_terraform(const struct dev *d)
{
    /* The provider sends the requests of an omitted service to AWS. */
    static const char *const services[] = { "acmpca", "applicationautoscaling", "cloudwatch", "ec2", "iam",
                                            "kafka", "kms", "logs", "secretsmanager", "sts" };

    printf("Terraform (klamm/klamm, after sourcing the env file above):\n"
           "  provider \"klamm\" {}\n\n"
           "Terraform (hashicorp/aws):\n"
           "  provider \"aws\" {\n"
           "    region                   = \"%s\"\n"
           "    shared_credentials_files = [\"%s/credentials\"]\n"
           "    skip_metadata_api_check  = true\n"
           "    endpoints {\n",
           d->region, d->dir);
    for (size_t i = 0; i < ARRAY_LEN(services); i++)
        printf("      %-22s = \"%s\"\n", services[i], d->endpoint);
    printf("    }\n  }\n\n");
}

/* The reader may be outside a container, where the directory's files are of no use. */
static void print_remote_use(const struct dev *d)
{
    printf("AWS CLI, with the access key %s:\n"
           "  aws --endpoint-url http://%s:%d --region %s kafka list-clusters-v2\n\n",
           d->has_given_key ? "from KLAMM_DEV_ACCESS_KEY_ID" : "in the credentials file", d->advertise,
           (int)d->port, d->region);
    if (d->arn && *d->bootstrap)
        print_kafka(d);
    printf("The klamm command (after `docker exec CONTAINER`, or after sourcing %s/env):\n"
           "  klamm console      # a link to the web console\n"
           "  klamm ca bundle    # the CA certificate for TLS clients\n\n"
           "Each broker and controller takes 16 of the ports %d-%d. If a cluster reports too few free\n"
           "ports in brokers.ports, enlarge --broker-ports (KLAMM_DEV_BROKER_PORTS).\n\n",
           d->dir, d->ports_first, d->ports_last);
}

static void print_summary(const struct dev *d, const char *record, int64_t took_ms)
{
    printf("\nklamm is up\n\n");
    printf("  endpoint     http://%s:%d  (also https://%s:%d)\n", d->advertise, (int)d->port, d->advertise,
           (int)d->port + 1);
    printf("  credentials  %s/credentials\n", d->dir);
    printf("  CA bundle    %s/klammd/pki/ca.crt\n", d->dir);
    if (!d->arn)
        return;
    printf("  cluster      %s  %s\n", d->cluster, d->arn);
    printf("  bootstrap    %s\n", *d->bootstrap ? d->bootstrap : "see `klamm bootstrap`");
    printf("  record       %s\n", record);
    if (d->record_tested)
        printf("  time         %lld.%03lld s from %s to reading the record back\n", (long long)took_ms / 1000,
               (long long)took_ms % 1000, d->created ? "CreateCluster" : "finding the cluster");
}

static void print_local_use(const struct dev *d)
{
    print_aws(d);
    if (*d->bootstrap)
        print_kafka(d);
    print_secure(d);
    if (*d->bootstrap)
        print_failover(d);
    print_terraform(d);
}

void dev_print(const struct dev *d, const char *record, int64_t took_ms)
{
    print_summary(d, record, took_ms);
    printf("\n");
    (d->listen ? print_remote_use : print_local_use)(d);
    printf("Ctrl-C stops everything; the data is kept in %s.\n", d->dir);
}
