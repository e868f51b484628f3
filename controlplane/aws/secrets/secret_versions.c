/* The values of a secret, and which one is current. */
#include <openssl/crypto.h>

#include "common/json.h"
#include "controlplane/aws/secrets/secrets.h"

enum { VALUE_BYTES_MAX = 65536, VERSIONS_MAX = 100, TOKEN_MIN = 32, TOKEN_MAX = 64 };

static json_t *stages_of(const json_t *version)
{
    return json_object_get(version, "stages");
}

static bool has_stage(const json_t *version, const char *stage)
{
    return members_list_has(stages_of(version), stage);
}

const char *secret_version_at(const json_t *secret, const char *stage)
{
    json_t *version;
    const char *id;

    json_object_foreach (json_object_get(secret, "versions"), id, version)
        if (has_stage(version, stage))
            return id;
    return NULL;
}

static void take_stage(json_t *secret, const char *stage)
{
    json_t *version, *s;
    const char *id;
    size_t i;

    json_object_foreach (json_object_get(secret, "versions"), id, version)
        json_array_foreach(stages_of(version), i, s) if (strcmp(json_string_value(s), stage) == 0)
            json_array_remove(stages_of(version), i--);
}

/* A stage is at one version; who was current becomes the previous one. */
static void put_stage(json_t *secret, const char *stage, const char *id)
{
    json_t *versions = json_object_get(secret, "versions");
    const char *was = secret_version_at(secret, stage);
    OWNED_MEM char *old = was ? mem_strdup(was) : NULL;

    if (old && strcmp(old, id) == 0)
        return;
    take_stage(secret, stage);
    json_array_append_new(stages_of(json_object_get(versions, id)), json_string(stage));
    if (old && strcmp(stage, SECRET_CURRENT) == 0)
        put_stage(secret, SECRET_PREVIOUS, old);
}

json_t *secret_stages(const json_t *secret)
{
    json_t *ret = json_object(), *version;
    const char *id;

    json_object_foreach (json_object_get(secret, "versions"), id, version)
        if (json_array_size(stages_of(version)))
            json_object_set(ret, id, stages_of(version));
    return ret;
}

/* --- values --- */

bool secret_is_given(struct call *c)
{
    return json_is_string(json_object_get(c->body, "SecretString")) ||
           json_is_string(json_object_get(c->body, "SecretBinary"));
}

/* The text of the value as it was sent: bytes are base64 there. */
static const char *value_given(struct call *c, bool *ret_binary)
{
    const char *text = json_get_text(c->body, "SecretString"),
               *bytes = json_get_text(c->body, "SecretBinary");

    *ret_binary = !text;
    if (text && bytes)
        secret_wrong(c, "You can't specify both a binary secret value and a string secret value in "
                        "the same secret.");
    else if (!text && !bytes)
        secret_unfit(c, "You must provide either SecretString or SecretBinary.");
    else if (strlen(text ? text : bytes) > (text ? VALUE_BYTES_MAX : 4 * VALUE_BYTES_MAX / 3 + 4))
        secret_wrong(c, "The secret value must be at most %d bytes long.", VALUE_BYTES_MAX);
    return text ? text : bytes;
}

static const char *token_given(struct call *c)
{
    const char *token = target_text(c, "ClientRequestToken", false);

    if (token && (strlen(token) < TOKEN_MIN || strlen(token) > TOKEN_MAX))
        secret_wrong(c, "ClientRequestToken must have %d to %d characters.", TOKEN_MIN, TOKEN_MAX);
    return token ? token : document_uuid(c);
}

/* What a value is sealed for: its secret and its version. */
static const char *place_of(struct call *c, const char *arn, const char *id)
{
    return arena_printf(c->arena, "%s#%s", arn, id);
}

static bool unseal(struct call *c, const char *arn, const char *id, const json_t *version,
                   struct buf *ret)
{
    uint8_t key[SEAL_KEY_BYTES];
    const char *key_arn = json_get_text(version, "key");
    size_t generation = (size_t)json_get_int(version, "generation");

    if (kms_material(c, key_arn, generation, "DecryptionFailure", key) &&
        seal_break(key, place_of(c, arn, id), json_get_text(version, "sealed"), ret))
        target_refuse(
            c, "DecryptionFailure",
            "Secrets Manager can't decrypt the protected secret text using the provided KMS key.");
    return !call_refused(c);
}

static bool unseal_for_caller(struct call *c, const char *arn, const char *id, const json_t *version,
                              struct buf *ret)
{
    const struct kms_secret_use use = { json_get_text(version, "key"), NULL, arn, id };

    /* A deleted key has no policy; unseal reports that it is gone. */
    if (document_find(c, use.key) && !kms_allow_for_secret(c, "kms:Decrypt", &use))
        return false;
    return unseal(c, arn, id, version, ret);
}

/* Sets the members of `version` that hold its value. False: refused, and nothing is set. */
static bool seal_into(struct call *c, const char *place, json_t *version, const char *key, struct slice value)
{
    uint8_t bytes[SEAL_KEY_BYTES];
    OWNED_MEM char *sealed = NULL;
    size_t generation;

    if (!kms_current_material(c, key, "EncryptionFailure", &generation, bytes))
        return false;
    sealed = seal(bytes, place, value);
    OPENSSL_cleanse(bytes, sizeof(bytes));
    json_object_update_new(version, json_pack("{s:s, s:I, s:s}", "key", key, "generation",
                                              (json_int_t)generation, "sealed", sealed));
    return true;
}

bool secret_reseal_version(struct call *c, const char *arn, const char *id, json_t *version, const char *key)
{
    OWNED_BUF plain = { 0 };
    bool done = unseal(c, arn, id, version, &plain) &&
                seal_into(c, place_of(c, arn, id), version, key, buf_slice(&plain));

    if (plain.n)
        OPENSSL_cleanse(plain.p, plain.n);
    return done;
}

/* Versions without a stage are nobody's: the oldest ones go. */
static void forget_old(json_t *secret)
{
    json_t *versions = json_object_get(secret, "versions"), *version;
    const char *id;
    void *next;

    json_object_foreach_safe(versions, next, id,
                             version) if (json_object_size(versions) > VERSIONS_MAX &&
                                          !json_array_size(stages_of(version)))
        json_object_del(versions, id);
}

static bool is_same(struct call *c, const char *arn, const char *id, const json_t *version,
                    const char *value)
{
    OWNED_BUF plain = { 0 };
    bool same;

    if (!unseal_for_caller(c, arn, id, version, &plain))
        return false;
    same = plain.n == strlen(value) &&
           memcmp(plain.n ? plain.p : (const uint8_t *)"", value, plain.n) == 0;
    if (!same)
        target_refuse(c, "ResourceExistsException",
                      "You can't use ClientRequestToken %s because that value is already in use "
                      "for a version "
                      "of secret %s.",
                      id, arn);
    return same;
}

static json_t *new_version(struct call *c, const char *arn, const json_t *secret, const char *id,
                           const char *value, bool binary)
{
    const char *key_id = secret_key_id(secret);
    const struct kms_secret_use use = { kms_find(c, key_id, "EncryptionFailure"), key_id, arn, id };
    json_t *version;

    if (!use.key || !secret_allow_new_value(c, &use))
        return NULL;
    version = json_pack("{s:I, s:[], s:b}", "created", (json_int_t)c->now_ms, "stages", "binary", binary);
    if (seal_into(c, place_of(c, arn, id), version, use.key, slice_make(value, strlen(value))))
        return version;
    json_decref(version);
    return NULL;
}

bool secret_add_version(struct call *c, const char *arn, json_t *secret, json_t *stages,
                        const char **ret_id)
{
    bool binary;
    const char *value = value_given(c, &binary), *id = token_given(c);
    json_t *versions = json_object_get(secret, "versions"),
           *version = json_object_get(versions, id), *stage;
    size_t i;

    *ret_id = id;
    if (!call_refused(c) && version)
        (void)is_same(c, arn, id, version, value);
    else if (!call_refused(c) && (version = new_version(c, arn, secret, id, value, binary))) {
        json_object_set_new(versions, id, version);
        json_array_foreach(stages, i, stage) put_stage(secret, json_string_value(stage), id);
        json_object_set_new(secret, "changed", json_integer(c->now_ms));
        forget_old(secret);
    }
    json_decref(stages);
    return !call_refused(c);
}

/* --- calls --- */

void secret_put_value(struct call *c)
{
    const char *arn = secret_find(c, false), *id;
    const json_t *given = json_object_get(c->body, "VersionStages"), *stage;
    json_t *stages =
               json_array_size(given) ? json_deep_copy(given) : json_pack("[s]", SECRET_CURRENT),
           *secret;
    size_t i;

    json_array_foreach(stages, i, stage) if (!json_is_string(stage) || !json_string_length(stage) ||
                                             json_string_length(stage) > 256)
        secret_wrong(c, "VersionStages: each staging label must be a string of 1 to 256 characters.");
    if (target_text(c, "RotationToken", false))
        secret_wrong(c, "RotationToken: secret rotation is not supported by klamm.");
    if (call_refused(c)) {
        json_decref(stages);
        return;
    }
    secret = json_deep_copy(document_find(c, arn));
    if (!secret_add_version(c, arn, secret, stages, &id)) {
        json_decref(secret);
        return;
    }
    document_put(c, arn, secret);
    secret = json_object_get(json_object_get(document_find(c, arn), "versions"), id);
    c->answer = secret_told(
        c, arn, json_pack("{s:s, s:O}", "VersionId", id, "VersionStages", stages_of(secret)));
}

/* The version that VersionId and VersionStage name; NULL: refused. */
static const json_t *version_asked(struct call *c, const json_t *secret, const char **ret_id)
{
    const char *id = target_text(c, "VersionId", false),
               *stage = target_text(c, "VersionStage", false);
    const json_t *version;

    *ret_id = id ? id : secret_version_at(secret, stage ? stage : SECRET_CURRENT);
    version = *ret_id ? json_object_get(json_object_get(secret, "versions"), *ret_id) : NULL;
    if (!version)
        target_refuse(c, "ResourceNotFoundException",
                      "Secrets Manager can't find the specified secret value for %s: %s",
                      id ? "VersionId" : "staging label",
                      id      ? id
                      : stage ? stage
                              : SECRET_CURRENT);
    else if (id && stage && !has_stage(version, stage))
        secret_unfit(
            c, "You provided a VersionStage that is not associated to the provided VersionId.");
    return call_refused(c) ? NULL : version;
}

const char *secret_current(struct call *c, const char *arn)
{
    const json_t *secret = document_find(c, arn);

    return secret ? secret_version_at(secret, SECRET_CURRENT) : NULL;
}

const char *secret_current_key(struct call *c, const char *arn)
{
    const char *id = secret_current(c, arn);
    const json_t *versions = json_object_get(document_find(c, arn), "versions");

    return id ? json_get_text(json_object_get(versions, id), "key") : NULL;
}

bool secret_read(struct call *c, const char *arn, struct buf *ret, const char **ret_id)
{
    struct call aside = *c; /* what is refused here is no refusal of `c` */

    aside.error_type = NULL;
    *ret_id = secret_current(c, arn);
    return *ret_id &&
           unseal(&aside, arn, *ret_id,
                  json_object_get(json_object_get(document_find(c, arn), "versions"), *ret_id), ret);
}

void secret_get_value(struct call *c)
{
    const char *arn = secret_find(c, false), *id;
    const json_t *version = arn ? version_asked(c, document_find(c, arn), &id) : NULL;
    OWNED_BUF plain = { 0 };

    if (!version || !unseal_for_caller(c, arn, id, version, &plain))
        return;
    c->answer = secret_told(c, arn,
                            json_pack("{s:s, s:o, s:O, s:o}", "VersionId", id,
                                      json_get_bool(version, "binary") ? "SecretBinary" : "SecretString",
                                      json_stringn(plain.n ? (const char *)plain.p : "", plain.n),
                                      "VersionStages", stages_of(version), "CreatedDate",
                                      target_seconds(json_get_int(version, "created"))));
}

void secret_list_versions(struct call *c)
{
    const char *arn = secret_find(c, true), *id;
    bool all = target_bool(c, "IncludeDeprecated", false);
    json_t *list, *version;

    if (!arn || call_refused(c))
        return;
    list = json_array();
    json_object_foreach (json_object_get(document_find(c, arn), "versions"), id, version)
        if (all || json_array_size(stages_of(version)))
            json_array_append_new(list, json_pack("{s:s, s:O, s:o, s:[O]}", "VersionId", id, "VersionStages",
                                                  stages_of(version), "CreatedDate",
                                                  target_seconds(json_get_int(version, "created")),
                                                  "KmsKeyIds", json_object_get(version, "key")));
    c->answer = secret_told(c, arn, json_pack("{s:o}", "Versions", list));
}

/* AWS wants the version that has the stage to be named, so that nobody moves it from where he does
 * not think. */
static void check_move(struct call *c, const json_t *secret, const char *stage, const char *from,
                       const char *to)
{
    const char *at = secret_version_at(secret, stage);
    const json_t *versions = json_object_get(secret, "versions");

    if (to && !json_object_get(versions, to))
        target_refuse(c, "ResourceNotFoundException",
                      "Secrets Manager can't find the specified secret version: %s", to);
    else if (!to && strcmp(stage, SECRET_CURRENT) == 0)
        secret_wrong(c, "You can't remove staging label " SECRET_CURRENT
                        ". Move it to another version instead.");
    else if (at && (!to || strcmp(at, to) != 0) && (!from || strcmp(from, at) != 0))
        secret_wrong(
            c,
            "The parameter RemoveFromVersionId can't be empty. Staging label %s is currently "
            "attached to "
            "version %s, so you must explicitly reference that version in RemoveFromVersionId.",
            stage, at);
}

void secret_update_stage(struct call *c)
{
    const char *arn = secret_find(c, false), *stage = target_text(c, "VersionStage", true),
               *from = target_text(c, "RemoveFromVersionId", false),
               *to = target_text(c, "MoveToVersionId", false);
    json_t *secret;

    if (arn && stage)
        check_move(c, document_find(c, arn), stage, from, to);
    if (call_refused(c))
        return;
    secret = json_deep_copy(document_find(c, arn));
    if (to)
        put_stage(secret, stage, to);
    else
        take_stage(secret, stage);
    document_put(c, arn, secret);
    c->answer = secret_told(c, arn, json_object());
}
