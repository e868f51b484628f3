#include "controlplane/backup/passphrase.h"

#include <fcntl.h>
#include <string.h>
#include <termios.h>
#include <unistd.h>

#include <openssl/crypto.h>

#include "common/fs.h"
#include "common/utf8.h"

static err_t check(struct slice text, const char *where, struct buf *ret, struct why *reterr)
{
    struct str s = utf8_trim(str_make((const char *)text.p, text.n));

    if (s.n && (memchr(s.p, '\n', s.n) || memchr(s.p, '\0', s.n)))
        return why(reterr, ERR_INVALID, "%s: must contain the passphrase on a single line of text", where);
    if (s.n < PASSPHRASE_BYTES_MIN || s.n > PASSPHRASE_BYTES_MAX)
        return why(reterr, ERR_INVALID, "%s: the passphrase has %zu characters, but must have %d to %d",
                   where, s.n, PASSPHRASE_BYTES_MIN, PASSPHRASE_BYTES_MAX);
    buf_put(ret, s.p, s.n);
    return ERR_OK;
}

static err_t from_file(const char *path, struct buf *ret, struct why *reterr)
{
    OWNED_BUF text = { 0 };
    err_t e;

    (void)buf_reserve(&text, 1 << 16); /* a buffer that grew would leave a copy behind */
    e = fs_read_proc(path, (size_t)2 * PASSPHRASE_BYTES_MAX, &text); /* it may be a pipe */
    e = e ? why(reterr, e, "--passphrase-file %s: %s", path, fs_error_text(e))
          : check(buf_slice(&text), path, ret, reterr);
    OPENSSL_cleanse(text.p, text.capacity);
    return e;
}

/* One line, which the terminal does not show. */
static err_t ask(int terminal, const char *question, struct buf *ret, struct why *reterr)
{
    uint8_t line[PASSPHRASE_BYTES_MAX + 2];
    struct termios before, silent;
    ssize_t n;
    err_t e;

    if (tcgetattr(terminal, &before) < 0 || write(terminal, question, strlen(question)) < 0)
        return why(reterr, ERR_IO, "cannot read a passphrase from the terminal; use --passphrase-file FILE");
    silent = before;
    silent.c_lflag &= ~(tcflag_t)ECHO;
    (void)tcsetattr(terminal, TCSAFLUSH, &silent);
    n = read(terminal, line, sizeof(line));
    (void)tcsetattr(terminal, TCSAFLUSH, &before);
    (void)!write(terminal, "\n", 1);
    e = check(slice_make(line, n < 0 ? 0 : (size_t)n), "terminal input", ret, reterr);
    OPENSSL_cleanse(line, sizeof(line));
    return e;
}

static err_t ask_twice(int terminal, struct buf *ret, struct why *reterr)
{
    OWNED_BUF again = { 0 };
    err_t e = ask(terminal, "Passphrase for the new backup: ", ret, reterr);

    if (!e)
        e = ask(terminal, "Repeat the passphrase: ", &again, reterr);
    if (!e && !slice_eq(buf_slice(ret), buf_slice(&again)))
        e = why(reterr, ERR_INVALID, "the passphrases do not match");
    OPENSSL_cleanse(again.p, again.capacity);
    return e;
}

err_t passphrase_get(const char *path, bool new, struct buf *ret, struct why *reterr)
{
    int terminal;
    err_t e;

    if (path)
        return from_file(path, ret, reterr);
    terminal = open("/dev/tty", O_RDWR | O_CLOEXEC | O_NOCTTY);
    if (terminal < 0)
        return why(reterr, ERR_NOT_FOUND,
                   "there is no terminal to prompt for the passphrase; use --passphrase-file FILE");
    e = new ? ask_twice(terminal, ret, reterr) : ask(terminal, "Passphrase for the backup: ", ret, reterr);
    close(terminal);
    return e;
}
