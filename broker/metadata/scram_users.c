#include "broker/metadata/scram_users.h"

#include "api/config/config_managed.h"
#include "api/kafka/msg/user_scram_credential_record.h"
#include "broker/metadata/record.h"

bool scram_users_find(void *users, enum scram_hash h, struct str name, bool token, struct arena *a,
                      struct scram_credential *ret)
{
    const struct scram_users *u = users;
    const struct image *i = *u->image;
    struct kf_user_scram_credential_record r = { .name = name, .mechanism = (int8_t)h };
    struct slice record;
    struct str copy;

    if (token)
        return i && u->tokens && token_keys_find(u->tokens, i, h, name, a, ret);
    /* Older releases let a client create a credential for the super user of a managed cluster. */
    if (u->file && str_is(name, CONFIG_MANAGED_PRINCIPAL))
        return false;
    if (u->file && h == SCRAM_SHA_512 && scram_file_find(u->file, name, a, ret))
        return true;
    if (!i || !image_record_find(i, RECORD_USER_SCRAM_CREDENTIAL, &r, &record))
        return false;
    /* The image may change before the client's next message. */
    copy = arena_str(a, str_make((const char *)record.p, record.n));
    record_read(slice_make(copy.p, copy.n), a, &r);
    *ret = (struct scram_credential){ .salt = r.salt,
                                      .stored_key = r.stored_key,
                                      .server_key = r.server_key,
                                      .iterations = r.iterations };
    return true;
}

err_t scram_users_refresh(void *users, uint64_t *ret_edition)
{
    struct scram_users *u = users;
    uint64_t image = *u->image ? image_credentials_edition(*u->image) : 0, file = 0;
    err_t e = u->file ? scram_file_refresh(u->file, &file) : ERR_OK;

    u->edition += image != u->image_edition || file != u->file_edition;
    u->image_edition = image;
    u->file_edition = file;
    *ret_edition = u->edition;
    return e;
}
