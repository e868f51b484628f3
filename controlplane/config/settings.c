#include "controlplane/config/settings.h"

#include <stdint.h>
#include <string.h>

#include "common/invariant.h"

#define REQUIRED .absent = "required"
#define OPTIONAL .absent = "none"

const struct klammd_setting klammd_settings[] = {
    { "data_dir", REQUIRED,
      .description = "The directory for the database and the certificate authority. klammd creates it "
                     "with mode 0700." },
    { "region", REQUIRED, .description = "The region in ARNs. API requests must be signed for it." },
    { "account_id", REQUIRED, .description = "The account ID in ARNs: 12 digits, in quotes." },
    { "names", OPTIONAL,
      .description = "Up to 64 more DNS names or IP addresses for klammd's TLS certificate. A name can "
                     "start with `*.`." },
    { "audit_log", OPTIONAL,
      .description = "A file to which klammd appends one line of JSON for each API request. Rename the "
                     "file to rotate it." },
    { "default_client_broker", .absent = "`TLS`",
      .description = "The encryption of a new provisioned cluster whose request has no `clientBroker` and "
                     "enables no authentication: `TLS`, `TLS_PLAINTEXT` or `PLAINTEXT`. With "
                     "`PLAINTEXT`, `inCluster` defaults to false." },
    { "encryption_at_rest", .fallback = "off",
      .description = "Which new clusters get encrypted volumes: `off` (those that name a KMS key), `on` "
                     "(all, on nodes that can encrypt) or `required` (all; other nodes get no new "
                     "volumes). `klammd init` writes `on`." },
    { "enforce_security_groups", .fallback = "false",
      .description = "Whether agents filter connections by the clusters' security groups. `klammd init` "
                     "writes `true`." },
    { "strict_permissions", .fallback = "false",
      .description = "Whether IAM users and roles need all the dependent permissions that AWS requires. "
                     "`klammd init` writes `true`." },
    { "read_records", .fallback = "false",
      .description = "Whether administrators can read records through the API. IAM users and roles depend "
                     "only on their policies." },
    { "produce_records", .fallback = "false",
      .description = "Whether the API accepts test records. If false, it refuses them from every caller." },
    { "client_domain", OPTIONAL,
      .description = "The DNS domain of the names that brokers advertise to clients in other networks. "
                     "Public access requires it." },

    { "rest",
      .description = "The API endpoint. Write an IPv6 address as `\"[ADDRESS]:PORT\"`. `0.0.0.0` and "
                     "`[::]` mean all addresses." },
    { "rest.listen", REQUIRED, .description = "The `ADDRESS:PORT` of the HTTPS API." },
    { "rest.loopback_http", OPTIONAL,
      .description = "An `ADDRESS:PORT` in 127.0.0.0/8 for the same API over plain HTTP. It serves "
                     "klammd's metrics without a token." },
    { "rest.insecure_http", OPTIONAL,
      .description = "Any `ADDRESS:PORT` for the API over plain HTTP, without klammd's metrics. Use it only "
                     "for development, because requests and responses can contain secrets." },

    { "agents", .description = "How klammd serves the agents of the nodes. See docs/guides/nodes.md." },
    { "agents.listen", REQUIRED, .description = "The `ADDRESS:PORT` to which agents connect." },
    { "agents.urls", OPTIONAL,
      .description = "Up to 16 more URLs, `https://HOST:PORT`, at which agents look for klammd. Set them "
                     "before you restore klammd on another machine." },
    { "agents.accept_unavailable", OPTIONAL,
      .description = "A list of up to 1,000 topics (`CLUSTER/TOPIC`) and clusters that an agent with "
                     "`--safe-stop` may make unavailable." },
    { "agents.certificate_lifetime", .fallback = "365d",
      .description = "The validity of the certificates of agents, brokers and controllers, from `10s` to "
                     "`825d`. They are renewed after two thirds of it." },
    { "agents.lost_after", .fallback = "15m",
      .description = "How long an agent can be disconnected before klammd removes its node, from `10s` to "
                     "`30d`, or `never`. klammd removes a node only if no data would be lost." },

    { "credentials",
      .description = "A list of 1 to 64 access keys of administrators. See docs/guides/iam.md for keys "
                     "with fewer permissions." },
    { "credentials.access_key_id", REQUIRED,
      .description = "A unique ID, which clients set as `aws_access_key_id`." },
    { "credentials.secret_file", REQUIRED,
      .description = "A file with the secret access key, as one line of 16 to 256 characters. Set its "
                     "mode to 0600." },

    { "vpc",
      .description = "The default VPC, which describes your own network and its zones. See "
                     "docs/guides/networking.md." },
    { "vpc.id", REQUIRED, .description = "An ID of your choice." },
    { "vpc.cidr", REQUIRED, .description = "The IPv4 CIDR block, with a prefix length of 8 to 28." },
    { "vpc.security_group", REQUIRED, .description = "The ID of the default security group." },
    { "vpc.subnets", REQUIRED, .description = "A list of 1 to 64 subnets." },
    { "vpc.subnets.id", REQUIRED, .description = "A unique ID, which requests name in `clientSubnets`." },
    { "vpc.subnets.zone", REQUIRED, .description = "The availability zone. Agents join with the same name." },
    { "vpc.subnets.cidr", REQUIRED,
      .description = "The block for the addresses of brokers and controllers, whose first ten addresses "
                     "are not used. It must lie within `vpc.cidr`, and must not overlap another subnet." },

    { "brokers",
      .description = "The addresses and DNS names of brokers and controllers. See "
                     "docs/guides/networking.md." },
    { "brokers.network", .absent = "`loopback` if `vpc.cidr` is in 127.0.0.0/8, otherwise `addresses`",
      .description = "With `host`, brokers share their node's address. With `addresses` or `loopback`, "
                     "each has its own address from its subnet." },
    { "brokers.ports", .fallback = "20000-29999",
      .description = "The ports for `host` mode: at least 100, from 1024 to 65535. Each broker and "
                     "controller uses 16." },
    { "brokers.expose", .fallback = "off",
      .description = "For `host` mode in one container. With `advertised`, brokers on nodes with a loopback "
                     "address accept clients on all addresses. With `direct`, clients on the container's "
                     "network also get its address instead of the advertised name. Set it before you create "
                     "clusters." },
    { "brokers.address_ranges", OPTIONAL,
      .description = "In `addresses` mode, up to 64 CIDR blocks that are reserved for brokers in subnets "
                     "from the EC2 API." },
    { "brokers.domain", OPTIONAL,
      .description = "The DNS domain of the names that brokers advertise, of up to 150 characters. "
                     "Without it, they advertise IP addresses." },
    { "brokers.names_dir", .absent = "`names` in `data_dir`",
      .description = "The directory in which klammd writes those names for your DNS server, as the files "
                     "`hosts` and `zone`." },

    { "networks",
      .description = "A list of up to 64 client networks outside the VPC, to which a VPC connection can "
                     "give access." },
    { "networks.id", REQUIRED,
      .description = "The `vpcId` for CreateVpcConnection. For a network with several blocks, add several "
                     "entries with the same ID." },
    { "networks.cidr", REQUIRED,
      .description = "The clients' addresses as brokers see them, with a prefix length of 8 to 32." },

    { "placement",
      .description = "Factors from 1 to 1000 by which klammd can overcommit each node. See "
                     "docs/guides/sizing.md." },
    { "placement.cpu_overcommit", .fallback = "1", .description = "The factor for vCPUs." },
    { "placement.memory_overcommit", .fallback = "1", .description = "The factor for memory." },
    { "placement.storage_overcommit", .fallback = "1", .description = "The factor for storage." },

    { "metrics", .description = "The metric history in `metrics.db`." },
    { "metrics.max_size", .fallback = "4GiB",
      .description = "The size limit, from `16MiB` to `1024GiB`. At the limit, the cluster that uses the "
                     "most space loses its oldest samples." },

    { "logs", .description = "The stored logs of brokers, controllers and replicators in `logs.db`." },
    { "logs.max_size", .fallback = "1GiB",
      .description = "The size limit, from `16MiB` to `1024GiB`. At the limit, the cluster that uses the "
                     "most space loses its oldest lines." },

    { "webhooks",
      .description = "A list of up to 16 URLs that alarms can notify. See docs/guides/monitoring.md." },
    { "webhooks.name", REQUIRED,
      .description = "Up to 64 letters, digits, `_` and `-`. The alarm action "
                     "`arn:aws:sns:REGION:ACCOUNT:NAME` calls this webhook." },
    { "webhooks.url", OPTIONAL,
      .description = "An `http://` or `https://` URL. Set either this key or `url_file`." },
    { "webhooks.url_file", OPTIONAL,
      .description = "A file that contains a secret URL. klammd reads it for each request. Backups do not "
                     "include it." },
    { "webhooks.ca_file", .absent = "the system's CAs",
      .description = "The PEM certificates that verify the receiver." },
    { "webhooks.actions", OPTIONAL, .description = "A list of more action ARNs that call this webhook." },

    { "serverless",
      .description = "The limits and targets for scaling all serverless clusters. See "
                     "docs/guides/scaling.md." },
    { "serverless.min_brokers", .fallback = "1",
      .description = "The smallest size, which is rounded up to a multiple of the number of zones." },
    { "serverless.max_brokers", .fallback = "12",
      .description = "The largest size, at most 60, which is rounded down to a multiple of the number of "
                     "zones." },
    { "serverless.ingress_per_broker", .fallback = "25MiB",
      .description = "The target for the bytes that a broker receives per second, in `KiB` or `MiB`." },
    { "serverless.egress_per_broker", .fallback = "50MiB",
      .description = "The target for the bytes that a broker sends per second, in `KiB` or `MiB`." },
    { "serverless.event_loop_percent", .fallback = "60",
      .description = "The target utilization of a broker's event loop, or of its other threads if that is "
                     "higher, from 10 to 100." },
    { "serverless.partitions_per_broker", .fallback = "1000",
      .description = "The target number of replicas on a broker, from 10 to 4000." },
    { "serverless.scale_out_after", .fallback = "3m",
      .description = "How long a cluster must be too small before it grows." },
    { "serverless.scale_in_after", .fallback = "1h",
      .description = "How long a cluster must be too large before it shrinks." },

    { "object_store",
      .description = "An optional S3-compatible store for tiered storage, Express brokers and log "
                     "delivery. A running broker applies a new proxy, encryption or storage class at its "
                     "next restart. See docs/guides/tiered-storage.md." },
    { "object_store.endpoint", REQUIRED,
      .description = "`https://HOST[:PORT]`, `http://HOST[:PORT]`, or `file:///DIRECTORY` for a directory "
                     "that klammd and all nodes share." },
    { "object_store.bucket", OPTIONAL,
      .description = "The bucket for the clusters' records. Required, except for a directory." },
    { "object_store.prefix", OPTIONAL,
      .description = "A prefix for all keys: segments of letters, digits, `.`, `_` and `-`, separated by "
                     "`/`." },
    { "object_store.region", .absent = "`us-east-1`",
      .description = "The region for which requests are signed." },
    { "object_store.credentials_file", OPTIONAL,
      .description = "A file in the format of `~/.aws/credentials`. Required, except for a directory or "
                     "with `temporary_credentials`. Changes need no restart. Backups do not include it." },
    { "object_store.temporary_credentials", .fallback = "false",
      .description = "Whether klammd uses the web identity token or the container endpoint that the "
                     "`AWS_*` variables in its environment name." },
    { "object_store.ca_file", .absent = "the system's CAs",
      .description = "The PEM certificates that verify the store. Changes need no restart." },
    { "object_store.virtual_hosted", .fallback = "false",
      .description = "Whether the bucket is addressed in the host name instead of the path." },
    { "object_store.proxy", OPTIONAL,
      .description = "An HTTP proxy for klammd and all nodes: `http://[USER:PASSWORD@]HOST:PORT`, with a "
                     "percent-encoded password. Backups include it. Proxy variables are ignored." },
    { "object_store.server_side_encryption", .absent = "the bucket's",
      .description = "`AES256`, `aws:kms` or `aws:kms:dsse`, for all new objects." },
    { "object_store.kms_key_id", .absent = "the store's",
      .description = "The ID, alias or ARN of the store's key for `aws:kms` and `aws:kms:dsse`." },
    { "object_store.storage_class", .absent = "the bucket's",
      .description = "The class of uploaded segments, such as `STANDARD_IA`. Archive classes are refused." },
    { "object_store.moved_from", OPTIONAL,
      .description = "The former `ENDPOINT/BUCKET/PREFIX`, which confirms that you have moved the "
                     "objects. Without it, klammd does not start after the location of a store in use has "
                     "changed." },

    { "etcd",
      .description = "Makes this klammd one of several. `klammd etcd convert` and `klammd etcd join` "
                     "write this section; adding it by hand is not enough. See "
                     "docs/guides/high-availability.md." },
    { "etcd.endpoints", REQUIRED,
      .description = "Up to 9 client URLs, `https://HOST:PORT`. Only loopback addresses can use "
                     "`http://`." },
    { "etcd.ca_file", .absent = "the system's CAs", .description = "The PEM certificates that verify etcd." },
    { "etcd.cert_file", OPTIONAL, .description = "The client certificate." },
    { "etcd.key_file", OPTIONAL, .description = "The private key of the client certificate." },
    { "etcd.prefix", .fallback = "/klamm", .description = "The prefix of this installation's keys." },
    { "etcd.name", REQUIRED, .description = "The unique name of this klammd." },
    { "etcd.address", .absent = "the listen address",
      .description = "The DNS name or IP address at which agents and the other klammds reach this one. "
                     "Required if klammd listens on several addresses." },
    { "etcd.lease", .fallback = "3s",
      .description = "How long a leader keeps its role without reaching etcd, from `2s` to `60s`. Raise "
                     "it if etcd's disk or network is slow: the timeouts of calls grow with it." },
    { "etcd.strict_unlock", .fallback = "false",
      .description = "Whether only a leader unlocks volumes. Brokers with encrypted volumes then need etcd "
                     "to start after a reboot. Set it on every klammd." },
    { .path = NULL },
};

const struct klammd_setting *settings_find(const char *where, const char *key)
{
    size_t n = strlen(where);

    if (strchr(key, '.')) /* a path does not replace nesting */
        return NULL;
    for (const struct klammd_setting *s = klammd_settings; s->path; s++)
        if (strncmp(s->path, where, n) == 0 && strcmp(s->path + n, key) == 0)
            return s;
    return NULL;
}

err_t settings_check_keys(const json_t *section, const char *where, struct why *reterr)
{
    const char *key;
    json_t *value;

    if (section && !json_is_object(section))
        return why(reterr, ERR_INVALID, "%.*s: must be a mapping of keys to values",
                   *where ? (int)strlen(where) - 1 : 8, *where ? where : "the file");
    json_object_foreach ((json_t *)(uintptr_t)section, key, value)
        if (!settings_find(where, key))
            return why(reterr, ERR_INVALID, "%s%s: unknown setting", where, key);
    return ERR_OK;
}

const char *settings_get_value(const json_t *section, const char *where, const char *key)
{
    const struct klammd_setting *s = settings_find(where, key);
    const json_t *value = json_object_get(section, key);

    INVARIANT(s && s->fallback);
    if (!value)
        return s->fallback;
    return json_is_string(value) ? json_string_value(value) : "";
}

err_t settings_get_flag(const json_t *section, const char *where, const char *key, bool *ret,
                        struct why *reterr)
{
    const char *text = settings_get_value(section, where, key);

    *ret = strcmp(text, "true") == 0;
    if (!*ret && strcmp(text, "false") != 0)
        return why(reterr, ERR_INVALID, "%s%s: must be true or false", where, key);
    return ERR_OK;
}
