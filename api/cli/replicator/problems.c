#include "api/cli/replicator/problems.h"

#include <time.h>

#include "api/cli/cli.h"
#include "api/replicator/status.h"

#define NEW_CLUSTER_ID "check the bootstrap string and the cluster ID; changing them needs a new replicator"
#define FIX_LOGIN "check the login; `klamm replicator secret NAME --replace` changes a credential"
#define FIX_NETWORK "check the brokers, the CA, and the network between them and the replicator's node"
#define FIX_ACCESS "grant the missing permission in the role's policy or in an ACL"
#define FIX_PARTITION "check that the partition has a leader and enough in-sync replicas"

static const char *const remedies[PROBLEM_KINDS] = {
    [PROBLEM_INVALID_CONFIGURATION] = "correct the setting, secret or role that the message names",
    [PROBLEM_SOURCE_CLUSTER_ID] = NEW_CLUSTER_ID,
    [PROBLEM_TARGET_CLUSTER_ID] = NEW_CLUSTER_ID,
    [PROBLEM_SOURCE_AUTHENTICATION] = FIX_LOGIN,
    [PROBLEM_TARGET_AUTHENTICATION] = FIX_LOGIN,
    [PROBLEM_SOURCE_UNREACHABLE] = FIX_NETWORK,
    [PROBLEM_TARGET_UNREACHABLE] = FIX_NETWORK,
    [PROBLEM_SOURCE_AUTHORIZATION] = FIX_ACCESS,
    [PROBLEM_TARGET_AUTHORIZATION] = FIX_ACCESS,
    [PROBLEM_STATE_UNUSABLE] =
        "correct what the message names; if the state topic was deleted or damaged, create a new replicator",
    [PROBLEM_TRANSACTIONS_FAILING] = "check the target's brokers and its __transaction_state topic",
    [PROBLEM_RECORD_TOO_LARGE] = "raise max.message.bytes of the target topic, and the record is copied",
    [PROBLEM_RECORD_REJECTED] = "change the target topic's setting that rejects it, and the record is copied",
    [PROBLEM_SOURCE_BATCH_UNREADABLE] = "if the batch is corrupt, move the leadership to an intact replica",
    [PROBLEM_TOMBSTONES_MISSED] = "if the target topic has only copies, delete it and copy it again",
    [PROBLEM_SOURCE_TRANSACTION_OPEN] = "stop its producer, or abort it with `kafka-transactions.sh`",
    [PROBLEM_SOURCE_PARTITION_UNAVAILABLE] = FIX_PARTITION,
    [PROBLEM_TARGET_PARTITION_UNAVAILABLE] = FIX_PARTITION,
    [PROBLEM_SOURCE_TOPIC_DELETED] = "if the topic still exists, restore the permission to describe it",
    [PROBLEM_NOT_REPLICATED] = "exclude the topic, give it another replicator, or set `--new-topics on`",
    [PROBLEM_TOPIC_CREATION] = "correct what the message names, or create the topic at the target yourself",
    [PROBLEM_TOPIC_CONFIGURATION] = "change the setting that the message names, or set `--copy-configs off`",
    [PROBLEM_TOPIC_ACLS] = "enable an authorizer at the target, or set `--copy-acls off`",
    [PROBLEM_TARGET_BLOCKED] = "run `klamm replicator unblock` for the replicator of the other direction",
    [PROBLEM_CHANGE_WITHHELD] = "undo the difference at the source, or exclude the topic",
    [PROBLEM_GROUP_OFFSETS] = "correct what the message names, or exclude the group",
};

#define ONE_RECORD "this one record never reaches the target"

static const char *const losses[PROBLEM_KINDS] = {
    [PROBLEM_SOURCE_TOPIC_RECREATED] = "the old topic's uncopied records stay missing at the target",
    [PROBLEM_SOURCE_TRUNCATED] =
        "the clusters differ, because the target keeps records that the source has lost",
    [PROBLEM_TARGET_TOPIC_RECREATED] =
        "records that are not copied again stay missing at the target, and deleted ones return there",
    [PROBLEM_RECORD_TOO_LARGE] = ONE_RECORD,
    [PROBLEM_RECORD_REJECTED] = ONE_RECORD,
    [PROBLEM_SOURCE_BATCH_UNREADABLE] = "the records of this batch never reach the target",
    [PROBLEM_SOURCE_RECORDS_DELETED] = "the deleted records stay missing at the target",
    [PROBLEM_TOMBSTONES_MISSED] = "keys that were deleted at the source can stay at the target",
    [PROBLEM_SOURCE_TOPIC_DELETED] = "the deleted topic's uncopied records stay missing at the target",
    [PROBLEM_CHANGE_WITHHELD] =
        "the change is applied at the target, and can add or delete records, move keys or lock out clients",
};

static const char *find_text(const char *const texts[PROBLEM_KINDS], const char *code)
{
    enum replicator_problem kind = replicator_problem_find(code);

    return kind == PROBLEM_KINDS ? NULL : texts[kind];
}

const char *problem_find_remedy(const char *code)
{
    return find_text(remedies, code);
}

const char *problem_find_loss(const char *code)
{
    return find_text(losses, code);
}

static void print_member(FILE *to, const json_t *problem, const char *member)
{
    if (*cli_text(problem, member))
        fprintf(to, ", %s %s", member, cli_text(problem, member));
}

void problem_print(FILE *to, const json_t *problem)
{
    time_t since = (time_t)(json_integer_value(json_object_get(problem, "sinceMs")) / 1000);
    const char *loss = problem_find_loss(cli_text(problem, "code"));
    bool is_change = replicator_problem_find(cli_text(problem, "code")) == PROBLEM_CHANGE_WITHHELD;
    char text[32];
    struct tm tm;

    fputs(cli_text(problem, "code"), to);
    print_member(to, problem, "topic");
    print_member(to, problem, "partition");
    print_member(to, problem, "group");
    if (since && gmtime_r(&since, &tm) && strftime(text, sizeof(text), "%Y-%m-%dT%H:%M:%SZ", &tm))
        fprintf(to, ", since %s", text);
    fprintf(to, "\n  %s\n", cli_text(problem, "message"));
    if (json_object_get(problem, "token"))
        fprintf(to, "  %s if resolved: %s.\n", is_change ? "Risk" : "Loss",
                loss ? loss : "see the message above");
}

/* An external cluster chooses the name, and the operator pastes the command into a shell. */
static void print_quoted(FILE *to, const char *text)
{
    if (!text[strspn(text, "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789._-")]) {
        fputs(text, to);
        return;
    }
    fputc('\'', to);
    for (; *text; text++)
        if (*text == '\'')
            fputs("'\\''", to);
        else
            fputc(*text, to);
    fputc('\'', to);
}

static void print_option(FILE *to, const json_t *problem, const char *member)
{
    if (!*cli_text(problem, member))
        return;
    fprintf(to, " --%s ", member);
    print_quoted(to, cli_text(problem, member));
}

void problem_print_remedy(FILE *to, const json_t *problem, const char *replicator)
{
    const char *remedy = problem_find_remedy(cli_text(problem, "code"));

    if (remedy)
        fprintf(to, "  To fix it: %s.\n", remedy);
    if (!json_object_get(problem, "token"))
        return;
    fprintf(to, "  To resolve it: klamm replicator resolve %s", replicator);
    print_option(to, problem, "topic");
    print_option(to, problem, "partition");
    print_option(to, problem, "code");
    fputc('\n', to);
}
