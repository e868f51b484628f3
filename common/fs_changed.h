/* fs_changed - whether a file is another than it was when it was looked at last.
 *
 * For files that others replace by rename while they are read again and again. */
#ifndef KLAMM_COMMON_FS_CHANGED_H
#define KLAMM_COMMON_FS_CHANGED_H

#include <stdbool.h>
#include <sys/stat.h>

/* `seen` is all zero before the first look. A file that is away is no change. Read the file after
 * the call: what changes while it is read has another look, and is read again. */
bool fs_changed(const char *path, struct stat *seen);
/* Whether two results of stat describe the same file with the same content. */
bool fs_is_same_version(const struct stat *a, const struct stat *b);

#endif
