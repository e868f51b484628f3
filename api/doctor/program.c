#include "api/doctor/program.h"

#include <string.h>
#include <unistd.h>

#include "common/command.h"
#include "common/fs.h"
#include "common/mem.h"

enum { PATH_BYTES = 4096, JOURNAL_MS = 2000, JOURNAL_BYTES_MAX = 1 << 16, WORDS_BYTES = 300 };

bool program_is_replaced(pid_t pid)
{
    static const char gone[] = " (deleted)";
    OWNED_MEM char *path = mem_printf("/proc/%d/exe", pid);
    char program[PATH_BYTES] = "";
    ssize_t n = readlink(path, program, sizeof(program) - 1);

    return n >= (ssize_t)sizeof(gone) && strcmp(program + n - (sizeof(gone) - 1), gone) == 0;
}

/* Its own lines, not those of systemd about it. */
char *program_last_words(const char *unit)
{
    OWNED_MEM char *match = mem_printf("_SYSTEMD_UNIT=%s", unit);
    const char *const argv[] = { "journalctl", "-q", "-n", "1", "-o", "cat", match, NULL };
    OWNED_BUF said = { 0 };
    struct why reason;

    /* As sd_booted(3) asks. */
    if (!fs_exists("/run/systemd/system") ||
        command_run(argv, JOURNAL_MS, JOURNAL_BYTES_MAX, &said, &reason) || !said.n)
        return mem_strdup("");
    return mem_printf("; its last log line was: %.*s",
                      (int)strcspn(buf_text(&said), "\n") < WORDS_BYTES
                          ? (int)strcspn(buf_text(&said), "\n")
                          : WORDS_BYTES,
                      buf_text(&said));
}
