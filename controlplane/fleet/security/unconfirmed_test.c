#include "controlplane/fleet/security/unconfirmed.h"

#include "controlplane/store/marks.h"
#include "tests/lib/stores.h"

static void a_confirmation_before_the_record_is_stored_is_not_lost(void **state)
{
    OWNED_MEM char *dir = test_dir();
    struct store *s = stores_open(dir);
    struct cluster *c = store_cluster_new(s, "arn", "c", json_object(), json_object());
    struct process *p = store_process_new(c, PROCESS_BROKER, 1);
    json_auto_t *changes = json_object();
    struct why reason;

    (void)state;
    store_set_text(&c->uuid, "uuid");
    store_set_text(&p->host, "a");
    unconfirmed_note(s, changes, p, 7, UNCONFIRMED_SILENT);
    assert_int_equal(unconfirmed_revision(s, p), 0); /* so the loop has no record to remove yet */
    while (agenda_take(&store_marks(s)->clusters, 0))
        continue;

    assert_int_equal(unconfirmed_store(s, changes, &reason), ERR_OK);
    assert_int_equal(unconfirmed_revision(s, p), 7);
    assert_ptr_equal(agenda_take(&store_marks(s)->clusters, 0), &c->agenda);

    unconfirmed_note(s, changes, p, 7, CONFIRMED);
    assert_int_equal(unconfirmed_store(s, changes, &reason), ERR_OK);
    assert_int_equal(unconfirmed_revision(s, p), 0);
    store_free(s);
}

TEST_MAIN(TEST(a_confirmation_before_the_record_is_stored_is_not_lost))
