/* file_pin - keeps a file open without a descriptor, by mapping one inaccessible page of it.
 *
 * The kernel reports a failed writeback to every open file, but forgets it when an unused inode leaves
 * memory. A mapping is an open file that does not count against RLIMIT_NOFILE, so a file with unflushed
 * writes can give up its descriptor once it is pinned. The file's name also stays cached, so opening it
 * again does not wait for the device.
 *
 * Pins use at most three quarters of vm.max_map_count. Any thread. */
#ifndef KLAMM_BROKER_LOG_FILES_FILE_PIN_H
#define KLAMM_BROKER_LOG_FILES_FILE_PIN_H

#include <stdbool.h>

#include "common/err.h"

struct file_pin;

/* `fd` is open for writing. Returns NULL if no pin is left or the file system cannot map the file. A pin that
 * is not `required` comes from the first half of the pins only. */
struct file_pin *file_pin_new(int fd, bool required);
/* NULL is fine. Always returns NULL. */
struct file_pin *file_pin_free(struct file_pin *p);
/* After a sync of the file: ERR_IO if a writeback has failed that the pinned descriptor had not reported,
 * even if another descriptor has reported it. May wait for the device. NULL is fine. */
err_t file_pin_check(struct file_pin *p);
/* Whether more than seven eighths of the pins are in use. */
bool file_pins_are_scarce(void);

#endif
