#include "controlplane/store/access.h"

#include <ctype.h>

#include "common/json.h"

char *access_name(const char *name)
{
    char *copy = mem_strdup(name);

    for (char *p = copy; *p; p++)
        *p = (char)tolower((unsigned char)*p);
    return copy;
}

const json_t *access_find(struct store *s, const char *kind, const char *name)
{
    OWNED_MEM char *key = access_name(name);

    return json_object_get(store_identities(s, kind), key);
}

const json_t *access_key(struct store *s, const char *id)
{
    return json_object_get(store_identities(s, "access-key"), id);
}

char *access_arn(const char *account, const char *kind, const json_t *document)
{
    return mem_printf("arn:aws:iam::%s:%s%s%s", account, kind, json_get_text(document, "path"),
                      json_get_text(document, "name"));
}

/* --- policies --- */

const json_t *access_policy(struct store *s, const char *account, const char *arn)
{
    static const char aws[] = "arn:aws:iam::aws:policy/";
    const char *slash = strrchr(arn, '/');
    const json_t *policy;
    OWNED_MEM char *own = NULL;

    if (strncmp(arn, aws, sizeof(aws) - 1) == 0)
        return access_managed(arn + sizeof(aws) - 1);
    policy = slash ? access_find(s, "policy", slash + 1) : NULL;
    if (!policy)
        return NULL;
    own = access_arn(account, "policy", policy);
    return strcmp(own, arn) == 0 ? policy : NULL;
}

const char *access_policy_text(const json_t *policy)
{
    const json_t *versions = json_object_get(policy, "versions");

    return json_get_text(json_object_get(versions, json_get_text(policy, "default")), "text");
}

static void add_own(struct store *s, const char *account, const json_t *document, json_t *texts)
{
    json_t *text, *arn;
    const char *name;
    size_t i;

    json_object_foreach (json_object_get(document, "inline"), name, text)
        json_array_append(texts, text);
    json_array_foreach(json_object_get(document, "attached"), i, arn)
    {
        const json_t *policy = access_policy(s, account, json_string_value(arn));

        if (policy)
            json_array_append_new(texts, json_string(access_policy_text(policy)));
    }
}

json_t *access_policies(struct store *s, const char *account, const json_t *document)
{
    json_t *texts = json_array(), *group;
    size_t i;

    add_own(s, account, document, texts);
    json_array_foreach(json_object_get(document, "groups"), i, group) add_own(
        s, account, json_object_get(store_identities(s, "group"), json_string_value(group)), texts);
    return texts;
}

const char *access_boundary(struct store *s, const char *account, const json_t *document)
{
    const char *arn = json_get_text(document, "boundary");
    const json_t *policy = arn ? access_policy(s, account, arn) : NULL;

    if (!arn)
        return NULL;
    return policy
               ? access_policy_text(policy)
               : "{\"Version\":\"2012-10-17\",\"Statement\":[{\"Effect\":\"Deny\",\"Action\":\"*\","
                 "\"Resource\":\"*\"}]}";
}

void access_token_key(const uint8_t sealing[SEAL_KEY_BYTES], uint8_t ret[SEAL_KEY_BYTES])
{
    seal_derive(sealing, str_of("session tokens"), ret);
}
