#include "api/cli/password.h"

#include <stdio.h>
#include <termios.h>
#include <unistd.h>

enum { PASSWORD_BYTES_MAX = 1024 };

static void read_line(FILE *from, struct buf *to)
{
    int letter;

    while (to->n <= PASSWORD_BYTES_MAX && (letter = getc(from)) != EOF && letter != '\n')
        buf_put_u8(to, (uint8_t)letter);
}

/* Turns off the echo of a terminal. */
static void read_input(struct buf *to)
{
    struct termios shown, hidden;
    bool terminal = isatty(STDIN_FILENO) && tcgetattr(STDIN_FILENO, &shown) == 0;

    if (terminal) {
        hidden = shown;
        hidden.c_lflag &= ~(tcflag_t)ECHO;
        fputs("Password: ", stderr);
        (void)tcsetattr(STDIN_FILENO, TCSAFLUSH, &hidden);
    }
    read_line(stdin, to);
    if (terminal) {
        (void)tcsetattr(STDIN_FILENO, TCSAFLUSH, &shown);
        fputc('\n', stderr);
    }
}

/* Removes a byte order mark and a carriage return. */
static const char *trim_line(struct buf *line)
{
    const char *text;

    if (line->n && line->p[line->n - 1] == '\r')
        line->n--;
    text = buf_text(line);
    return text + (strncmp(text, "\xef\xbb\xbf", 3) == 0 ? 3 : 0);
}

int cli_read_password(struct cli *c, struct buf *line, const char **ret)
{
    const char *path = args_get(c->args, "password-file");
    FILE *file = path ? fopen(path, "re") : NULL;

    if (path && !file)
        return cli_fail(CLI_USAGE, "%s: %m", path);
    if (file) {
        read_line(file, line);
        (void)fclose(file);
    } else {
        read_input(line);
    }
    *ret = trim_line(line);
    if (strlen(buf_text(line)) != line->n)
        return cli_fail(CLI_USAGE, "%s is UTF-16 or binary; use UTF-8", path ? path : "standard input");
    if (!**ret)
        return cli_fail(CLI_USAGE, "there is no password in %s", path ? path : "standard input");
    return line->n > PASSWORD_BYTES_MAX
               ? cli_fail(CLI_USAGE, "the password is longer than %d bytes", PASSWORD_BYTES_MAX)
               : CLI_OK;
}
