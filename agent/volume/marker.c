#include "agent/volume/marker.h"

#include <jansson.h>
#include <stdio.h>
#include <string.h>

#include "common/mem.h"

#define ENCRYPTED_DRIVER "encrypted"

enum { MARKER_BYTES_MAX = 4096 };

static const char *const names[VOLUME_DRIVERS] = { "directory", "loop", "lvm" };

const char *volume_driver_name(enum volume_driver d)
{
    return names[d];
}

bool volume_driver_find(const char *name, enum volume_driver *ret)
{
    for (int i = 0; i < VOLUME_DRIVERS; i++)
        if (strcmp(names[i], name) == 0) {
            *ret = (enum volume_driver)i;
            return true;
        }
    return false;
}

static char *encode_marker(const struct volume_owner *o, const struct volume_marker *m)
{
    const struct marker_encryption *c = &m->encryption;
    json_t *json = json_pack("{s:s, s:s, s:i, s:I, s:s, s:b}", "id", o->id, "clusterId", o->cluster_id,
                             "nodeId", o->node_id, "revision", (json_int_t)m->revision, "driver",
                             m->is_encrypted ? ENCRYPTED_DRIVER : names[m->driver], "made", m->made);
    char *text;

    if (c->key_id[0])
        json_object_set_new(json, "encryption",
                            json_pack("{s:s, s:s, s:s}", "driver", names[c->driver], "keyId", c->key_id,
                                      "fingerprint", c->fingerprint));
    if (m->is_encrypted && m->has_plain)
        json_object_set_new(json, "previousDriver", json_string(names[m->driver]));
    text = json_dumps(json, JSON_INDENT(1));
    json_decref(json);
    return text;
}

err_t marker_put(struct fs *fs, const char *dir, const struct volume_owner *o,
                 const struct volume_marker *m, struct why *reterr)
{
    OWNED_MEM char *path = mem_printf("%s/volume.json", dir);
    char *text = encode_marker(o, m);
    err_t e = fs_replace(fs, path, slice_make(text, strlen(text)), 0600);

    mem_free(text);
    return e ? why(reterr, e, "%s: %s", path, err_text(e)) : ERR_OK;
}

static bool decode_encryption(json_t *json, struct marker_encryption *ret)
{
    const char *driver, *key_id, *fingerprint;

    if (json_unpack(json, "{s:s, s:s, s:s}", "driver", &driver, "keyId", &key_id, "fingerprint",
                    &fingerprint) ||
        !volume_driver_find(driver, &ret->driver) || !*key_id || strlen(key_id) >= sizeof(ret->key_id) ||
        (*fingerprint && !fscrypt_is_fingerprint(fingerprint)))
        return false;
    (void)snprintf(ret->key_id, sizeof(ret->key_id), "%s", key_id);
    (void)snprintf(ret->fingerprint, sizeof(ret->fingerprint), "%s", fingerprint);
    return true;
}

/* D2. */
static err_t decode(const char *path, json_t *json, const struct volume_owner *o,
                    struct volume_marker *ret, struct why *reterr)
{
    const char *id, *cluster_id, *driver = names[VOLUME_DIRECTORY];
    json_t *encryption = json_object_get(json, "encryption");
    json_int_t revision;
    int node_id, made = 0;

    if (json_unpack(json, "{s:s, s:s, s:i, s:I, s?s, s?b}", "id", &id, "clusterId", &cluster_id,
                    "nodeId", &node_id, "revision", &revision, "driver", &driver, "made", &made))
        return why(
            reterr, ERR_INVALID,
            "%s: this file, which identifies the owner of the volume, is damaged or has an unknown format",
            path);
    if (strcmp(id, o->id) != 0 || strcmp(cluster_id, o->cluster_id) != 0 || node_id != o->node_id)
        return why(reterr, ERR_INVALID,
                   "%s: the volume belongs to %s (cluster %s, node ID %d), not to node ID %d of cluster %s",
                   path, id, cluster_id, node_id, o->node_id, o->cluster_id);
    *ret = (struct volume_marker){ .revision = revision, .made = made };
    ret->is_encrypted = strcmp(driver, ENCRYPTED_DRIVER) == 0;
    if ((encryption || ret->is_encrypted) && !decode_encryption(encryption, &ret->encryption))
        return why(reterr, ERR_INVALID, "%s: the member 'encryption' is missing or damaged", path);
    if (ret->is_encrypted)
        driver = json_string_value(json_object_get(json, "previousDriver"));
    ret->has_plain = driver;
    if (driver && !volume_driver_find(driver, &ret->driver))
        return why(reterr, ERR_INVALID, "%s: unknown volume driver '%.40s'", path, driver);
    return ERR_OK;
}

static bool holds_anything(const char *dir)
{
    OWNED_MEM char *data = mem_printf("%s/data", dir);
    OWNED_MEM char *image = mem_printf("%s/volume.img", dir);
    OWNED_MEM char *encrypted = mem_printf("%s/" VOLUME_ENCRYPTED_ROOT, dir);
    OWNED_MEM char *content = NULL;

    return fs_exists(image) || fs_exists(encrypted) ||
           (fs_exists(data) && (fs_list(data, &content) || *content));
}

err_t marker_read(struct fs *fs, const char *dir, const struct volume_owner *o,
                  struct volume_marker *ret, struct why *reterr)
{
    OWNED_MEM char *path = mem_printf("%s/volume.json", dir);
    OWNED_BUF text = { 0 };
    json_t *json;
    err_t e;

    *ret = (struct volume_marker){ .revision = -1 };
    if (!fs_exists(path)) {
        if (!holds_anything(dir))
            return why(reterr, ERR_NOT_FOUND, "%s: no such file", path);
        return why(reterr, ERR_INVALID,
                   "%s: the directory contains data but no volume.json to identify its owner",
                   dir);
    }
    e = fs_read_all(fs, path, MARKER_BYTES_MAX, &text);
    if (e)
        return why(reterr, e == ERR_NOT_FOUND ? ERR_IO : e, "%s: %s", path, err_text(e));
    json = json_loadb((char *)text.p, text.n, 0, NULL);
    e = decode(path, json, o, ret, reterr);
    json_decref(json);
    return e;
}
