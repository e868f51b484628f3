/* klamm-broker - a node of a Kafka cluster.
 *
 *   klamm-broker server.properties [--override name=value]...
 *   klamm-broker format ...              (broker/format_cmd.h)
 *   klamm-broker check-config FILE...    (broker/check_cmd.h)
 *   klamm-broker health|await-start ...  (broker/tools/health.h)
 *   klamm-broker topics|api-versions|cluster-id ...   (broker/tools/commands.h)
 *   klamm-broker random-uuid
 *   klamm-broker --version */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/resource.h>

#include "broker/check_cmd.h"
#include "broker/format_cmd.h"
#include "broker/net/host_name.h"
#include "broker/node.h"
#include "broker/tools/commands.h"
#include "broker/tools/health.h"
#include "common/fs.h"
#include "common/log.h"
#include "common/uuid.h"
#include "common/version.h"

static int usage(FILE *to)
{
    fputs("usage: klamm-broker server.properties [--override name=value]...\n"
          "       klamm-broker format --cluster-id ID --config FILE [--standalone |\n"
          "                    --initial-controllers LIST | --no-initial-controllers]\n"
          "                    [--release-version VERSION] [--feature NAME=LEVEL]...\n"
          "                    [--add-scram CREDENTIAL]... [--ignore-formatted]\n"
          "                    [--restore STORE_ID[/POINT] --restore-brokers ID[:RACK],...\n"
          "                     [--restore-topics NAME,...] [--restore-partial]]\n"
          "       klamm-broker check-config FILE...\n"
          "       klamm-broker health|await-start server.properties [--override name=value]...\n"
          "       klamm-broker topics|api-versions|cluster-id --bootstrap-server HOST:PORT ...\n"
          "       klamm-broker random-uuid\n"
          "       klamm-broker --version\n",
          to);
    return to == stdout ? 0 : 2;
}

static void warn(const char *text)
{
    log_event(LOG_WARN, "property_ignored", "%s", text);
}

static bool apply_overrides(struct properties *p, int argc, char **argv)
{
    for (int i = 0; i < argc; i += 2) {
        char *equals = i + 1 < argc ? strchr(argv[i + 1], '=') : NULL;

        if (strcmp(argv[i], "--override") || !equals)
            return false;
        *equals = '\0';
        properties_set(p, argv[i + 1], equals + 1);
        *equals = '='; /* the image's health check reads the command line */
    }
    return true;
}

/* Connections and segments want more descriptors than a shell gives; the hard limit is the
 * administrator's word. */
static void raise_file_limit(void)
{
    struct rlimit l;

    if (getrlimit(RLIMIT_NOFILE, &l) || l.rlim_cur >= l.rlim_max)
        return;
    l.rlim_cur = l.rlim_max;
    if (setrlimit(RLIMIT_NOFILE, &l))
        log_event(LOG_WARN, "file_limit_not_raised", "wanted=%llu", (unsigned long long)l.rlim_max);
}

static void set_log_level(void)
{
    const char *name = getenv("KLAMM_LOG_LEVEL");

    if (!name || !*name)
        return;
    for (enum log_level level = LOG_DEBUG; level <= LOG_ERROR; level++) {
        if (strcasecmp(name, log_level_name(level)) == 0) {
            log_level_set(level);
            return;
        }
    }
    log_event(LOG_WARN, "log_level_unknown", "level=%.32s reason=\"must be DEBUG, INFO, WARN or ERROR\"",
              name);
}

/* Runs the node, or else `probe`, which does not need the node's secrets. */
static int run(int argc, char **argv, int (*probe)(const struct config *))
{
    OWNED(config) c = NULL;
    struct properties *p = NULL;
    struct why reason;
    err_t e;

    (void)log_format_from_environment();
    if (!probe)
        set_log_level();
    e = properties_read(argv[0], &p, &reason);

    if (!e && !apply_overrides(p, argc - 1, argv + 1)) {
        properties_free(p);
        return usage(stderr);
    }
    if (!e)
        e = probe ? config_load_for_format(p, &c, &reason) : config_load(p, warn, &c, &reason);
    if (e) {
        properties_free(p);
        fprintf(stderr, "klamm-broker: %s\n", reason.text);
        return 1;
    }
    if (probe)
        return probe(c);
    host_name_advertise(c);
    raise_file_limit();
    return broker_run(c);
}

int main(int argc, char **argv)
{
    fs_set_local(getenv(FS_LOCAL_VARIABLE));
    if (argc < 2)
        return usage(stderr);
    if (strcmp(argv[1], "--help") == 0)
        return usage(stdout);
    if (strcmp(argv[1], "--version") == 0) {
        printf("klamm-broker %s (Apache Kafka 4.3 protocol)\n", version_text());
        return 0;
    }
    if (strcmp(argv[1], "random-uuid") == 0) {
        struct uuid id = uuid_random();

        printf("%s\n", uuid_print(&id).text);
        return 0;
    }
    if (strcmp(argv[1], "format") == 0)
        return format_cmd(argc - 1, argv + 1);
    if (strcmp(argv[1], "check-config") == 0)
        return argc > 2 ? check_cmd(argc - 2, argv + 2) : usage(stderr);
    if (strcmp(argv[1], "health") == 0)
        return argc > 2 ? run(argc - 2, argv + 2, tool_check_health) : usage(stderr);
    if (strcmp(argv[1], "await-start") == 0)
        return argc > 2 ? run(argc - 2, argv + 2, tool_await_start) : usage(stderr);
    if (strcmp(argv[1], "topics") == 0)
        return tool_run_topics(argc - 1, argv + 1);
    if (strcmp(argv[1], "api-versions") == 0)
        return tool_run_api_versions(argc - 1, argv + 1);
    if (strcmp(argv[1], "cluster-id") == 0)
        return tool_run_cluster_id(argc - 1, argv + 1);
    return argv[1][0] == '-' ? usage(stderr) : run(argc - 1, argv + 1, NULL);
}
