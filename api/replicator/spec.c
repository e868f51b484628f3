#include "api/replicator/spec.h"

#include <strings.h>

#include "api/replicator/bootstrap.h"
#include "common/mem.h"

#define ID_CHARACTERS "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-"

enum { ID_BYTES_MAX = 64, ALIAS_BYTES_MAX = 247, DEFAULT_QUIET_MS = 10000 };
enum presence { OPTIONAL, REQUIRED };

/* The first error of a document. */
struct outcome {
    err_t error;
    struct why *reason;
};

/* An object of the document. If it is absent, its members read as absent and none is required. */
struct section {
    const json_t *object;
    const char *name;
    const struct section *parent;
    struct outcome *outcome;
};

static void put_path(struct buf *path, const struct section *s)
{
    if (!s->parent)
        return;
    put_path(path, s->parent);
    buf_printf(path, "%s.", s->name);
}

static void reject_member(const struct section *s, const char *name, const char *rule)
{
    OWNED_BUF path = { 0 };

    if (s->outcome->error)
        return;
    put_path(&path, s);
    s->outcome->error = why(s->outcome->reason, ERR_INVALID, "%s%s %s", buf_text(&path), name, rule);
}

/* A null member is absent. */
static const json_t *find_member(const struct section *s, const char *name, enum presence presence)
{
    const json_t *value = json_object_get(s->object, name);

    if (value && !json_is_null(value))
        return value;
    if (presence == REQUIRED && s->object)
        reject_member(s, name, "is required");
    return NULL;
}

static struct section read_section(const struct section *s, const char *name, enum presence presence)
{
    const json_t *value = find_member(s, name, presence);

    if (value && !json_is_object(value))
        reject_member(s, name, "must be an object");
    return (struct section){ json_is_object(value) ? value : NULL, name, s, s->outcome };
}

static bool is_text(const json_t *value)
{
    return json_is_string(value) && strlen(json_string_value(value)) == json_string_length(value);
}

/* An empty string is absent. */
static const char *read_text(const struct section *s, const char *name, enum presence presence)
{
    const json_t *value = find_member(s, name, presence);

    if (value && !is_text(value))
        reject_member(s, name, "must be a string without NUL characters");
    else if (value && json_string_length(value))
        return json_string_value(value);
    else if (value && presence == REQUIRED)
        reject_member(s, name, "must not be empty");
    return NULL;
}

/* Every flag is true by default. */
static bool read_flag(const struct section *s, const char *name)
{
    const json_t *value = find_member(s, name, OPTIONAL);

    if (value && !json_is_boolean(value))
        reject_member(s, name, "must be true or false");
    return !json_is_false(value);
}

static int64_t read_count(const struct section *s, const char *name, enum presence presence, int64_t fallback)
{
    const json_t *value = find_member(s, name, presence);

    if (value && (!json_is_integer(value) || json_integer_value(value) < 0))
        reject_member(s, name, "must be an integer that is not negative");
    return value ? json_integer_value(value) : fallback;
}

static const json_t *read_texts(const struct section *s, const char *name, enum presence presence)
{
    const json_t *value = find_member(s, name, presence);
    bool is_valid = !value || json_is_array(value);

    for (size_t i = 0; is_valid && i < json_array_size(value); i++)
        is_valid = is_text(json_array_get(value, i));
    if (!is_valid)
        reject_member(s, name, "must be a list of strings");
    return value;
}

/* Returns the index in `choices`, which ends with NULL. The first choice is the default. */
static int read_choice(const struct section *s, const char *name, enum presence presence,
                       const char *const *choices)
{
    const char *text = read_text(s, name, presence);
    OWNED_BUF rule = { 0 };

    if (!text)
        return 0;
    for (int i = 0; choices[i]; i++) {
        if (strcasecmp(text, choices[i]) == 0)
            return i;
        buf_printf(&rule, "%s%s", i ? ", " : "must be one of ", choices[i]);
    }
    reject_member(s, name, buf_text(&rule));
    return 0;
}

static bool consists_of(const char *text, const char *characters, size_t max)
{
    return strlen(text) <= max && !text[strspn(text, characters)];
}

static void decode_tls(const struct section *side, struct replicator_cluster *ret)
{
    struct section tls = read_section(side, "tls", OPTIONAL);

    ret->has_tls = tls.object != NULL;
    ret->ca_pem = read_text(&tls, "caPem", OPTIONAL);
    ret->private_key_password = read_text(&tls, "privateKeyPassword", OPTIONAL);
    ret->certificate_pem = read_text(&tls, "certificatePem", OPTIONAL);
    ret->private_key_pem = read_text(&tls, "privateKeyPem", ret->certificate_pem ? REQUIRED : OPTIONAL);
    if (ret->private_key_pem && !ret->certificate_pem)
        reject_member(&tls, "certificatePem", "is required");
}

static void decode_oauth(const struct section *sasl, struct oauth_settings *ret)
{
    static const char *const methods[] = { "BASIC", "POST", NULL };
    struct why reason, rule;

    ret->url = read_text(sasl, "tokenEndpointUrl", REQUIRED);
    if (ret->url && !oauth_is_valid_url(ret->url))
        reject_member(sasl, "tokenEndpointUrl", OAUTH_URL_RULE);
    ret->uses_basic = read_choice(sasl, "tokenEndpointAuthenticationMethod", OPTIONAL, methods) == 0;
    ret->scope = read_text(sasl, "scope", OPTIONAL);
    ret->ca_pem = read_text(sasl, "caPem", OPTIONAL);
    ret->client = json_object_get(sasl->object, "client");
    if (oauth_check_client(ret->client, &reason)) {
        (void)why(&rule, ERR_INVALID, "is invalid: %s", reason.text);
        reject_member(sasl, "client", rule.text);
    }
}

static void decode_sasl(const struct section *side, struct replicator_cluster *ret)
{
    static const char *const mechanisms[] = { "SCRAM-SHA-256", "SCRAM-SHA-512", "AWS_MSK_IAM",
                                              "PLAIN",         "OAUTHBEARER",   NULL };
    struct section sasl = read_section(side, "sasl", OPTIONAL);

    if (!sasl.object)
        return;
    ret->mechanism = mechanisms[read_choice(&sasl, "mechanism", REQUIRED, mechanisms)];
    if (strcmp(ret->mechanism, "OAUTHBEARER") == 0) {
        decode_oauth(&sasl, &ret->oauth);
        return;
    }
    if (strcmp(ret->mechanism, "AWS_MSK_IAM") != 0) {
        ret->username = read_text(&sasl, "username", REQUIRED);
        ret->password = read_text(&sasl, "password", REQUIRED);
        return;
    }
    ret->region = read_text(&sasl, "region", REQUIRED);
    ret->access_key_id = read_text(&sasl, "accessKeyId", REQUIRED);
    ret->secret_access_key = read_text(&sasl, "secretAccessKey", REQUIRED);
    ret->session_token = read_text(&sasl, "sessionToken", OPTIONAL);
}

static void decode_side(const struct section *root, const char *name, struct replicator_cluster *ret)
{
    struct section side = read_section(root, name, REQUIRED);
    struct why reason, rule;

    ret->alias = read_text(&side, "alias", REQUIRED);
    if (ret->alias && !consists_of(ret->alias, ID_CHARACTERS "._", ALIAS_BYTES_MAX))
        reject_member(&side, "alias", "must have at most 247 letters, digits, '.', '_' and '-'");
    ret->cluster_id = read_text(&side, "clusterId", OPTIONAL);
    ret->bootstrap = read_text(&side, "bootstrap", REQUIRED);
    if (ret->bootstrap && replicator_bootstrap_check(ret->bootstrap, &reason)) {
        (void)why(&rule, ERR_INVALID, "is invalid: %s", reason.text);
        reject_member(&side, "bootstrap", rule.text);
    }
    decode_tls(&side, ret);
    decode_sasl(&side, ret);
}

static void decode_topics(const struct section *root, struct replicator_spec *ret)
{
    static const char *const positions[] = { "LATEST", "EARLIEST", NULL };
    static const char *const namings[] = { "PREFIXED_WITH_SOURCE_CLUSTER_ALIAS", "IDENTICAL", NULL };
    struct section topics = read_section(root, "topicReplication", REQUIRED);
    struct section position = read_section(&topics, "startingPosition", OPTIONAL);
    struct section naming = read_section(&topics, "topicNameConfiguration", OPTIONAL);

    ret->topics_included = read_texts(&topics, "topicsToReplicate", REQUIRED);
    ret->topics_excluded = read_texts(&topics, "topicsToExclude", OPTIONAL);
    ret->copies_acls = read_flag(&topics, "copyAccessControlListsForTopics");
    ret->copies_configs = read_flag(&topics, "copyTopicConfigurations");
    ret->detects_topics = read_flag(&topics, "detectAndCopyNewTopics");
    ret->starts_at_earliest = read_choice(&position, "type", OPTIONAL, positions) == 1;
    ret->has_identical_names = read_choice(&naming, "type", OPTIONAL, namings) == 1;
}

static void decode_groups(const struct section *root, struct replicator_spec *ret)
{
    static const char *const modes[] = { "LEGACY", "ENHANCED", NULL };
    struct section groups = read_section(root, "consumerGroupReplication", OPTIONAL);

    ret->groups_included = read_texts(&groups, "consumerGroupsToReplicate", REQUIRED);
    ret->groups_excluded = read_texts(&groups, "consumerGroupsToExclude", OPTIONAL);
    ret->syncs_groups = read_flag(&groups, "synchroniseConsumerGroupOffsets");
    ret->detects_groups = read_flag(&groups, "detectAndCopyNewConsumerGroups");
    ret->has_enhanced_sync = read_choice(&groups, "consumerGroupOffsetSyncMode", OPTIONAL, modes) == 1;
}

static void decode_cutover(const struct section *root, struct replicator_spec *ret)
{
    static const char *const risks[RISKS] = { CUTOVER_RISK_NAMES };
    struct section cutover = read_section(root, "cutover", OPTIONAL);
    const json_t *accepted = read_texts(&cutover, "accept", OPTIONAL);

    ret->cutover_id = read_count(&cutover, "id", REQUIRED, 0);
    ret->cutover_quiet_ms = read_count(&cutover, "quietMs", OPTIONAL, DEFAULT_QUIET_MS);
    ret->cutover_topics = read_texts(&cutover, "topics", OPTIONAL);
    ret->cutover_groups = read_texts(&cutover, "groups", OPTIONAL);
    ret->is_cutover_full = json_is_true(json_object_get(cutover.object, "full"));
    for (size_t i = 0; i < json_array_size(accepted); i++)
        for (int k = 0; k < RISKS; k++)
            ret->cutover_accepts[k] |=
                str_is(str_of(json_string_value(json_array_get(accepted, i))), risks[k]);
}

err_t replicator_spec_decode(const json_t *document, struct replicator_spec *ret, struct why *reterr)
{
    /* In the order of enum kf_codec. */
    static const char *const codecs[] = { "NONE", "GZIP", "SNAPPY", "LZ4", "ZSTD", NULL };
    struct outcome outcome = { ERR_OK, reterr };
    struct section root = { .object = document, .outcome = &outcome };

    *ret = (struct replicator_spec){ 0 };
    if (!json_is_object(document))
        return why(reterr, ERR_INVALID, "the configuration must be a JSON object");
    ret->id = read_text(&root, "id", REQUIRED);
    if (ret->id && !consists_of(ret->id, ID_CHARACTERS, ID_BYTES_MAX))
        reject_member(&root, "id", "must have at most 64 letters, digits and '-'");
    ret->name = read_text(&root, "name", REQUIRED);
    ret->generation = read_count(&root, "generation", OPTIONAL, 0);
    ret->revision = read_count(&root, "revision", OPTIONAL, 0);
    decode_side(&root, "source", &ret->clusters[REPLICATOR_SOURCE]);
    decode_side(&root, "target", &ret->clusters[REPLICATOR_TARGET]);
    ret->codec = (enum kf_codec)read_choice(&root, "targetCompressionType", OPTIONAL, codecs);
    decode_topics(&root, ret);
    decode_groups(&root, ret);
    ret->resolutions = read_texts(&root, "resolutions", OPTIONAL);
    ret->expects_state = json_is_true(json_object_get(document, "expectsState"));
    ret->keeps_codec = json_is_true(json_object_get(document, "keepSourceCompression"));
    ret->is_way_back = json_is_true(json_object_get(document, "wayBack"));
    ret->withholds_records = ret->is_way_back && !json_is_true(json_object_get(document, "copyEarlyRecords"));
    decode_cutover(&root, ret);
    return outcome.error;
}
