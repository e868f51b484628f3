/* syscall_filter - the seccomp filter of an isolated process.
 *
 * The process can create threads but no other process. A child would survive its parent's stop and keep the
 * directory's lock, the volume and the ports. The process also cannot use the kernel's keyrings: it inherits
 * the agent's session keyring, which can lead to the spare keys of all volumes. */
#ifndef KLAMM_AGENT_SUPERVISE_SYSCALL_FILTER_H
#define KLAMM_AGENT_SUPERVISE_SYSCALL_FILTER_H

#include <stdbool.h>

/* Async-signal-safe, and requires no_new_privs. Returns false with errno set. Succeeds without effect if the
 * kernel has no seccomp filters, and on architectures other than x86-64 and ARM64. With `allows_children`,
 * the process can create processes, and its supervisor must kill them. */
bool syscall_filter_install(bool allows_children);

#endif
