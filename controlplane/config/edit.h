/* edit - changes settings in the text of a klammd.yaml.
 *
 * Comments and layout outside the changed section are kept. Each edit is checked by parsing the result; a
 * file whose style defeats that, such as one in flow style, is written out again in block style. */
#ifndef KLAMM_CONTROLPLANE_CONFIG_EDIT_H
#define KLAMM_CONTROLPLANE_CONFIG_EDIT_H

#include "common/buf.h"
#include "controlplane/config/config.h"

/* Sets a top-level key. `value` consists of strings, lists and mappings, and is taken over; NULL removes the
 * key. ERR_INVALID: the text is not a YAML mapping. */
err_t config_edit(struct buf *text, const char *key, json_t *value, struct why *reterr);
/* The same for a key of the mapping `section`. */
err_t config_edit_member(struct buf *text, const char *section, const char *key, json_t *value,
                         struct why *reterr);
/* Moves rest.listen and agents.listen to ADDRESS[:PORT]. Without a port, both keep theirs; with one, the
 * agents get the next. */
err_t config_edit_listeners(struct buf *text, const char *listen, struct why *reterr);

/* Removes the etcd section. With `keeps_address`, etcd.address becomes the first of `names`, so that agents
 * can still call this klammd by it. */
err_t config_edit_leave_etcd(struct buf *text, bool keeps_address, struct why *reterr);

/* ERR_INVALID: the address is not one of this machine, or its port is taken. */
err_t config_check_listener(const struct address *a, struct why *reterr);

/* Writes `text` beside `path`, with the owner and mode of that file if it exists, and loads it. */
err_t config_write_draft(const char *path, const struct buf *text, struct config **ret, struct why *reterr);
/* Replaces `path` with the draft. */
err_t config_adopt_draft(const char *path, struct why *reterr);
/* Does nothing if there is no draft. */
void config_discard_draft(const char *path);

#endif
