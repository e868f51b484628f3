#include "agent/supervise/syscall_filter.h"

#include <errno.h>
#include <linux/audit.h>
#include <linux/filter.h>
#include <linux/seccomp.h>
#include <sched.h>
#include <stddef.h>
#include <sys/syscall.h>
#include <unistd.h>

#ifdef __x86_64__
#define NATIVE_ARCH AUDIT_ARCH_X86_64
#elif defined(__AARCH64EL__)
#define NATIVE_ARCH AUDIT_ARCH_AARCH64
#endif

#ifdef NATIVE_ARCH

#ifdef __SANITIZE_ADDRESS__
#define ALLOWED_CLONES (CLONE_THREAD | CLONE_UNTRACED) /* the leak check runs in a process of its own */
#else
#define ALLOWED_CLONES CLONE_THREAD
#endif

#define LOAD(member) BPF_STMT(BPF_LD | BPF_W | BPF_ABS, offsetof(struct seccomp_data, member))
#define FAIL(error) BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_ERRNO | (error))
#define FAIL_IF(test, value, error) BPF_JUMP(BPF_JMP | (test) | BPF_K, value, 0, 1), FAIL(error)
#define FAIL_UNLESS(test, value, error) BPF_JUMP(BPF_JMP | (test) | BPF_K, value, 1, 0), FAIL(error)

enum { X32_FIRST_CALL = 0x40000000 };

bool syscall_filter_install(bool allows_children)
{
    const unsigned on_child = allows_children ? SECCOMP_RET_ALLOW : SECCOMP_RET_ERRNO | EPERM;
    struct sock_filter steps[] = {
        LOAD(arch),
        FAIL_UNLESS(BPF_JEQ, NATIVE_ARCH, ENOSYS),
        LOAD(nr),
        FAIL_IF(BPF_JGE, X32_FIRST_CALL, ENOSYS),
        FAIL_IF(BPF_JEQ, SYS_add_key, EPERM),
        FAIL_IF(BPF_JEQ, SYS_keyctl, EPERM),
        FAIL_IF(BPF_JEQ, SYS_request_key, EPERM),
#ifdef SYS_fork
        BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, SYS_fork, 1, 0),
        BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, SYS_vfork, 0, 1),
        BPF_STMT(BPF_RET | BPF_K, on_child),
#endif
        /* A filter cannot read the flags of clone3. The C library falls back on clone. */
        FAIL_IF(BPF_JEQ, SYS_clone3, ENOSYS),
        BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, SYS_clone, 0, 3),
        LOAD(args[0]),
        BPF_JUMP(BPF_JMP | BPF_JSET | BPF_K, ALLOWED_CLONES, 1, 0),
        BPF_STMT(BPF_RET | BPF_K, on_child),
        BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_ALLOW),
    };
    const struct sock_fprog program = { sizeof(steps) / sizeof(steps[0]), steps };

    /* Without the flag, kernels before 5.16 turn on costly mitigations for the process. */
    return syscall(SYS_seccomp, SECCOMP_SET_MODE_FILTER, SECCOMP_FILTER_FLAG_SPEC_ALLOW, &program) == 0 ||
           errno == ENOSYS || errno == EINVAL;
}

#else

bool syscall_filter_install(bool allows_children)
{
    (void)allows_children;
    return true;
}

#endif
