#include "controlplane/store/touch.h"

int64_t store_touch_node(struct store *s, struct node *n)
{
    int64_t revision = store_next_revision(s);

    if (n) {
        n->revision = revision;
        store_put_node(s, n);
    }
    return revision;
}

void store_touch_process(struct store *s, struct process *p)
{
    p->revision = store_touch_node(s, store_node(s, str_of(p->host)));
    p->ahead = false; /* until its agent answers this revision */
    store_put_process(s, p);
}
