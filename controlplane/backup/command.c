#include "controlplane/backup/backup.h"

#include <curl/curl.h>
#include <getopt.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>

#include <openssl/crypto.h>

#include "controlplane/backup/passphrase.h"
#include "controlplane/backup/sealed.h"

static int usage(FILE *to)
{
    fputs("usage: klammd backup FILE --config klammd.yaml [--passphrase-file FILE] [--force]\n"
          "       klammd restore FILE --config klammd.yaml [--listen ADDRESS[:PORT]] [--data-dir DIR]\n"
          "                      [--passphrase-file FILE]\n"
          "       klammd restore FILE --data-dir DIR [--passphrase-file FILE]\n"
          "backup --force also backs up a replicated klammd whose copy is not known to be current.\n"
          "restore --undo-revocations also restores access that was revoked after the backup.\n",
          to);
    return to == stdout ? 0 : 2;
}

struct arguments {
    struct restore_options o;
    const char *passphrase_file;
    bool restores, helps, is_forced;
};

static bool parse(int argc, char **argv, struct arguments *ret)
{
    static const struct option options[] = {
        { "config", required_argument, NULL, 'c' },
        { "data-dir", required_argument, NULL, 'd' },
        { "passphrase-file", required_argument, NULL, 'p' },
        { "undo-revocations", no_argument, NULL, 'u' },
        { "listen", required_argument, NULL, 'l' },
        { "force", no_argument, NULL, 'f' },
        { "help", no_argument, NULL, 'h' },
        { 0 },
    };
    int c;

    ret->restores = strcmp(argv[0], "restore") == 0;
    while ((c = getopt_long(argc, argv, "", options, NULL)) != -1) {
        if (c == 'c')
            ret->o.config_file = optarg;
        else if (c == 'd' && ret->restores)
            ret->o.data_dir = optarg;
        else if (c == 'u' && ret->restores)
            ret->o.undo_revocations = true;
        else if (c == 'l' && ret->restores)
            ret->o.listen = optarg;
        else if (c == 'f' && !ret->restores)
            ret->is_forced = true;
        else if (c == 'p')
            ret->passphrase_file = optarg;
        else if (c == 'h')
            return ret->helps = true;
        else
            return false;
    }
    ret->o.file = optind == argc - 1 ? argv[optind] : NULL;
    return ret->o.file && *ret->o.file && (ret->o.config_file || (ret->o.data_dir && !ret->o.listen));
}

/* What is wrong with the file is said before anybody is asked for a passphrase. */
static err_t restore(const struct arguments *a, struct buf *passphrase, char **ret_said, struct why *reterr)
{
    OWNED(sealed_reader) r = NULL;
    err_t e = sealed_open(a->o.file, &r, reterr);

    if (!e)
        e = passphrase_get(a->passphrase_file, false, passphrase, reterr);
    if (!e)
        e = sealed_unlock(r, str_of(buf_text(passphrase)), reterr);
    return e ? e : backup_restore(r, &a->o, ret_said, reterr);
}

static err_t backup(const struct arguments *a, struct buf *passphrase, char **ret_said, struct why *reterr)
{
    err_t e = passphrase_get(a->passphrase_file, true, passphrase, reterr);

    if (e)
        return e;
    (void)signal(SIGPIPE, SIG_IGN);
    if (curl_global_init(CURL_GLOBAL_DEFAULT))
        return why(reterr, ERR_NOMEM, "cannot initialize libcurl");
    return backup_take(fs_posix(), a->o.file, a->o.config_file, str_of(buf_text(passphrase)), a->is_forced,
                       ret_said, reterr);
}

int backup_command(int argc, char **argv)
{
    struct arguments a = { .o.fs = fs_posix() };
    OWNED_BUF passphrase = { 0 };
    OWNED_MEM char *said = NULL;
    struct why reason = { "" };
    err_t e;

    if (!parse(argc, argv, &a))
        return usage(stderr);
    if (a.helps)
        return usage(stdout);
    e = a.restores ? restore(&a, &passphrase, &said, &reason) : backup(&a, &passphrase, &said, &reason);
    OPENSSL_cleanse(passphrase.p, passphrase.capacity);
    if (e)
        fprintf(stderr, "klammd %s: %s\n", argv[0], reason.text);
    else
        printf("%s%s", said, a.restores ? "" : "\n");
    return e ? 1 : 0;
}
