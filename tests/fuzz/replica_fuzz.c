/* Any bytes as changed rows from etcd, and as a klammd.yaml that a command edits. */
#include "common/invariant.h"
#include "common/yaml.h"
#include "controlplane/config/edit.h"
#include "controlplane/store/migrate.h"
#include "controlplane/store/tables.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t n);

static void apply_changes(struct slice changes)
{
    static struct tables tables;
    sqlite3 *db = tables.db;
    err_t e;

    if (!db)
        MUST(!sqlite3_open(":memory:", &db) && !store_migrate(db, NULL) && !tables_load(&tables, db, NULL));
    MUST(!sqlite3_exec(db, "BEGIN", NULL, NULL, NULL));
    e = tables_apply(&tables, changes, NULL);
    INVARIANT(!e || e == ERR_MALFORMED);
    MUST(!sqlite3_exec(db, "ROLLBACK", NULL, NULL, NULL));
}

static void edit_config(struct slice original)
{
    json_auto_t *expected = NULL, *actual = NULL;
    OWNED_BUF text = { 0 };

    buf_put(&text, original.p, original.n);
    if (config_edit(&text, "etcd", json_pack("{s:s}", "name", "n"), NULL))
        return;
    MUST(!yaml_parse(original, &expected, NULL) && !yaml_parse(buf_slice(&text), &actual, NULL));
    json_object_set_new(expected, "etcd", json_pack("{s:s}", "name", "n"));
    INVARIANT(json_equal(expected, actual));
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t n)
{
    apply_changes(slice_make(data, n));
    edit_config(slice_make(data, n));
    return 0;
}
