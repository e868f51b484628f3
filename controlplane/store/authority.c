#include "controlplane/store/authority.h"

#include "common/json.h"

const char *authority_state(const json_t *authority, int64_t now_ms)
{
    const char *state = json_get_text_or_empty(authority, "state");
    bool over = json_integer_value(json_object_get(authority, "notAfterMs")) <= now_ms;

    return strcmp(state, "ACTIVE") == 0 && over ? "EXPIRED" : state;
}

static err_t find(struct store *s, const char *arn, int64_t now_ms, const json_t **ret,
                  struct why *reterr)
{
    const json_t *a = store_document(s, DOCUMENT_AUTHORITY, arn);

    if (!a)
        return why(reterr, ERR_NOT_FOUND, "Certificate authority %s was not found.", arn);
    if (strcmp(authority_state(a, now_ms), "ACTIVE") != 0)
        return why(reterr, ERR_CONFLICT, "The certificate authority %s is %s, but must be ACTIVE.", arn,
                   authority_state(a, now_ms));
    *ret = a;
    return ERR_OK;
}

err_t authority_certificate(struct store *s, const char *arn, int64_t now_ms, char **ret_pem,
                            struct why *reterr)
{
    const json_t *a = NULL;
    err_t e = find(s, arn, now_ms, &a, reterr);

    if (!e)
        *ret_pem = mem_strdup(json_get_text_or_empty(a, "certificate"));
    return e;
}
