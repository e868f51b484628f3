#include "replicator/groups/overwrite.h"

bool note_explains(const struct note *note, int64_t offset)
{
    if (!note || offset < 0)
        return false;
    return offset == note->written || (offset == note->replaced && !note->is_confirmed);
}

static bool has_source_changed(const struct note *note, const struct offset_facts *f)
{
    return !note || note->source != f->source || note->metadata_crc != f->metadata_crc;
}

static bool should_replace_own(const struct note *note, const struct offset_facts *f)
{
    struct translation t = f->translation;

    /* An offset that was safe stays safe until the source is rewound. */
    if (t.offset < f->target)
        return t.accuracy == TRANSLATION_EXACT || f->source < note->source || f->target != note->written;
    if (!translation_is_usable(t))
        return false;
    if (t.offset > f->target || f->target != note->written)
        return true;
    return note->metadata_crc != f->metadata_crc || f->now_ms - note->written_ms >= OFFSET_REFRESH_MS;
}

static enum overwrite_action choose_commit(const struct note *note, const struct offset_facts *f)
{
    if (f->has_consumers)
        return OVERWRITE_NOTHING;
    if (note_explains(note, f->target))
        return should_replace_own(note, f) ? OVERWRITE_COMMIT : OVERWRITE_NOTHING;
    if (!translation_is_usable(f->translation))
        return OVERWRITE_NOTHING;
    if (f->target < 0)
        return OVERWRITE_COMMIT;
    /* Another's offset is only advanced, and only by new progress at the source. */
    if (f->translation.offset <= f->target || !has_source_changed(note, f))
        return OVERWRITE_NOTHING;
    /* A group that has moved can have unread records that only the target has. */
    return note && note->written >= 0 && !f->is_two_way ? OVERWRITE_CONFLICT : OVERWRITE_COMMIT;
}

enum overwrite_action overwrite_decide(const struct note *note, const struct offset_facts *f,
                                       struct note *ret)
{
    struct translation t = f->translation;
    enum overwrite_action action = choose_commit(note, f);
    bool is_changed = false;

    if (action == OVERWRITE_COMMIT)
        *ret = (struct note){ t.offset, f->target, f->now_ms, f->source, f->metadata_crc, false };
    if (action != OVERWRITE_NOTHING)
        return action;
    *ret = note ? *note : (struct note){ .written = -1, .replaced = -1 };
    if (ret->replaced >= 0 && (ret->is_confirmed || f->target != ret->replaced)) {
        ret->replaced = -1;
        is_changed = true;
    }
    /* The target already reflects this progress, which must not count as new after a rewind there. */
    if (t.accuracy == TRANSLATION_EXACT && t.offset <= f->target && has_source_changed(note, f) &&
        !(f->has_consumers && note_explains(note, f->target))) {
        ret->source = f->source;
        ret->metadata_crc = f->metadata_crc;
        is_changed = true;
        /* A deleted replicator's offsets are taken over. */
        if (!note && t.offset == f->target && f->metadata_crc == f->target_metadata_crc) {
            ret->written = f->target;
            ret->written_ms = f->now_ms;
        }
    }
    return is_changed ? OVERWRITE_NOTE : OVERWRITE_NOTHING;
}
