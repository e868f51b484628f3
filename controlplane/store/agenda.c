#include "controlplane/store/agenda.h"

#include "common/mem.h"

void agenda_init(struct agenda *a)
{
    *a = (struct agenda){ 0 };
    list_init(&a->members);
    list_init(&a->marked);
}

void agenda_done(struct agenda *a)
{
    mem_free((void *)a->timers);
    agenda_init(a);
}

static void put_in_slot(struct agenda *a, struct agenda_item *item, size_t slot)
{
    a->timers[slot] = item;
    item->slot = slot;
}

/* Puts `item` into the heap, whose only hole is at `slot`. */
static void fill_hole(struct agenda *a, struct agenda_item *item, size_t slot)
{
    for (; slot && a->timers[(slot - 1) / 2]->due_ms > item->due_ms; slot = (slot - 1) / 2)
        put_in_slot(a, a->timers[(slot - 1) / 2], slot);
    for (size_t child = 2 * slot + 1; child < a->timers_n; slot = child, child = 2 * slot + 1) {
        child += child + 1 < a->timers_n && a->timers[child + 1]->due_ms < a->timers[child]->due_ms;
        if (a->timers[child]->due_ms >= item->due_ms)
            break;
        put_in_slot(a, a->timers[child], slot);
    }
    put_in_slot(a, item, slot);
}

void agenda_set_timer(struct agenda *a, struct agenda_item *item, int64_t due_ms)
{
    if (item->due_ms && item->slot != --a->timers_n)
        fill_hole(a, a->timers[a->timers_n], item->slot);
    item->due_ms = due_ms;
    if (!due_ms)
        return;
    if (a->timers_n == a->timers_capacity) {
        a->timers_capacity = 2 * a->timers_capacity + 1;
        a->timers = (struct agenda_item **)mem_resize_array((void *)a->timers, a->timers_capacity,
                                                            sizeof(struct agenda_item *));
    }
    a->timers_n++;
    fill_hole(a, item, a->timers_n - 1);
}

void agenda_mark(struct agenda *a, struct agenda_item *item)
{
    if (item->mark)
        return;
    if (a->wake && list_empty(&a->marked))
        a->wake(a->ctx);
    item->mark = ++a->marks;
    list_push(&a->marked, &item->marked);
}

void agenda_mark_all(struct agenda *a)
{
    list_each (at, &a->members)
        agenda_mark(a, list_item(at, struct agenda_item, member));
}

void agenda_add(struct agenda *a, struct agenda_item *item)
{
    *item = (struct agenda_item){ 0 };
    list_push(&a->members, &item->member);
    a->members_n++;
    agenda_mark(a, item);
}

static void clear_item(struct agenda *a, struct agenda_item *item)
{
    list_remove(&item->marked);
    item->mark = 0;
    agenda_set_timer(a, item, 0);
}

void agenda_remove(struct agenda *a, struct agenda_item *item)
{
    clear_item(a, item);
    list_remove(&item->member);
    a->members_n--;
}

struct agenda_item *agenda_take(struct agenda *a, int64_t now_ms)
{
    struct agenda_item *item;

    while (a->timers_n && a->timers[0]->due_ms <= now_ms) {
        agenda_mark(a, a->timers[0]);
        agenda_set_timer(a, a->timers[0], 0);
    }
    if (list_empty(&a->marked))
        return NULL;
    item = list_item(a->marked.next, struct agenda_item, marked);
    clear_item(a, item);
    return item;
}

int64_t agenda_get_wait_ms(const struct agenda *a, int64_t now_ms)
{
    if (!list_empty(&a->marked))
        return 0;
    if (!a->timers_n)
        return -1;
    return a->timers[0]->due_ms > now_ms ? a->timers[0]->due_ms - now_ms : 0;
}

bool agenda_has_passed(const struct agenda *a, uint64_t mark)
{
    return list_empty(&a->marked) || list_item(a->marked.next, struct agenda_item, marked)->mark > mark;
}

struct agenda_item *agenda_rotate(struct agenda *a)
{
    struct list *first = a->members.next;

    if (list_empty(&a->members))
        return NULL;
    list_remove(first);
    list_push(&a->members, first);
    return list_item(first, struct agenda_item, member);
}
