#include "broker/config/config_providers.h"

#include <stdlib.h>
#include <unistd.h>

#include "common/fs.h"
#include "tests/lib/test.h"

#define CLASS(name, class) \
    "config.providers." name ".class=org.apache.kafka.common.config.provider." class "ConfigProvider\n"
#define ALL \
    "config.providers=env, file,dir\n" CLASS("env", "EnvVar") CLASS("file", "File") CLASS("dir", "Directory")
#define PASSWORD "ssl.key.password="
#define ONLY(provider, path) "config.providers." provider ".param.allowed.paths=" path "\n"

/* In `properties`, @ stands for the directory with the test's files. */
static const struct {
    const char *properties, *value, *error;
} cases[] = {
    { ALL PASSWORD "${env:KLAMM_SECRET}", "hunter2", NULL },
    { ALL PASSWORD "a${env:KLAMM_SECRET}b${env::KLAMM_SECRET}${c}", "ahunter2bhunter2${c}", NULL },
    { ALL PASSWORD "${env:KLAMM_NESTED}", "${env:KLAMM_SECRET}", NULL },
    { ALL PASSWORD "${env:KLAMM_EMPTY}", "", NULL },
    { ALL PASSWORD "${file:@/in/p:a}", "hunter2", NULL },
    { ALL PASSWORD "${file:@/in/p:b:c}", "colon", NULL },
    { ALL PASSWORD "${dir:@/in:line}", "hunter2\n", NULL },
    { ALL PASSWORD "${dir:@/in:link}", "a=outside", NULL },
    { ALL ONLY("file", "/usr,@/in") PASSWORD "${file:@/in/p:a}", "hunter2", NULL },
    { ALL ONLY("file", "/") PASSWORD "${file:@/in/p:a}", "hunter2", NULL },
    { ALL ONLY("dir", "@/in") PASSWORD "${dir:@/in:line}", "hunter2\n", NULL },
    { ALL "config.providers.env.param.allowlist.pattern=^KLAMM_.*\n" PASSWORD "${env:KLAMM_SECRET}",
      "hunter2", NULL },
    { PASSWORD "x${%:1}${y}${z:", "x${%:1}${y}${z:", NULL },
    { "other=${vault:a}\n" PASSWORD "x", "x", NULL },

    { ALL PASSWORD "${env:KLAMM_UNSET}", NULL, "ssl.key.password: cannot resolve ${env:KLAMM_UNSET}" },
    { ALL "log.dirs=${env:KLAMM_UNSET}", NULL, "log.dirs: cannot resolve" },
    { ALL PASSWORD "${env:path:KLAMM_SECRET}", NULL, "${provider:variable}" },
    { ALL "config.providers.env.param.allowlist.pattern=KLAMM\n" PASSWORD "${env:KLAMM_SECRET}", NULL,
      "allowlist.pattern" },
    { ALL "config.providers.env.param.allowlist.pattern=(\n", NULL, "param.allowlist.pattern: " },
    { ALL "config.providers.env.param.allowlist=A\n", NULL, "the only parameter" },
    { ALL PASSWORD "${file:a}", NULL, "${provider:path:key}" },
    { ALL PASSWORD "${file:@/in/p:missing}", NULL, "no such property" },
    { ALL PASSWORD "${file:@/missing:a}", NULL, "No such file" },
    { ALL PASSWORD "${file:@/in:a}", NULL, "not a regular file" },
    { ALL PASSWORD "${dir:@/in:../in2}", NULL, "without a slash" },
    { ALL PASSWORD "${dir:@/in:..}", NULL, "not a regular file" },
    { ALL PASSWORD "${dir:@/in:nul}", NULL, "NUL" },
    { ALL ONLY("file", "@/in") PASSWORD "${file:@/in2:a}", NULL, "not in allowed.paths" },
    { ALL ONLY("file", "@/in") PASSWORD "${file:@/in/../in2:a}", NULL, "not in allowed.paths" },
    { ALL ONLY("file", "@/in") PASSWORD "${file:@/in/link:a}", NULL, "not in allowed.paths" },
    { ALL ONLY("dir", "@/in") PASSWORD "${dir:@:in2}", NULL, "not in allowed.paths" },
    { ALL ONLY("dir", "in"), NULL, "not absolute" },
    { ALL ONLY("dir", "@/missing"), NULL, "No such file" },
    { "config.providers=vault\n", NULL, "config.providers.vault.class is not set" },
    { "config.providers=v\nconfig.providers.v.class=com.example.Vault\n", NULL, "com.example.Vault is not" },
    { PASSWORD "${env:hunter2}", NULL, "ssl.key.password: the value has a" },
    { ALL PASSWORD "${Env:hunter2}", NULL, "not listed in config.providers" },
    { ALL PASSWORD "${1:x ${env:KLAMM_SECRET}", NULL, "not listed in config.providers" },
    { "listener.name.A.PLAIN.SASL.JAAS.CONFIG=${env:A}", NULL, "not listed in config.providers" },
};

static void write_file(const char *dir, const char *name, const char *text, size_t n)
{
    OWNED_MEM char *path = mem_printf("%s/%s", dir, name);

    assert_ok(fs_put(path, slice_make(text, n), 0600));
}

static void write_files(const char *dir)
{
    OWNED_MEM char *inner = mem_printf("%s/in", dir), *link = mem_printf("%s/in/link", dir);
    static const char properties[] = "a = hunter2\nb\\:c=colon\n";

    assert_ok(fs_mkdirs(fs_posix(), inner, 0700));
    write_file(inner, "p", properties, strlen(properties));
    write_file(inner, "line", "hunter2\n", 8);
    write_file(inner, "nul", "hunter2\0x", 9);
    write_file(dir, "in2", "a=outside", 9);
    assert_int_equal(symlink("../in2", link), 0);
}

static void check_case(size_t i, const char *dir)
{
    OWNED(properties) p = NULL;
    OWNED(properties) originals = properties_new();
    OWNED_BUF text = { 0 };
    struct why reason = { "" };
    err_t e;

    for (const char *at = cases[i].properties; *at; at++)
        buf_put(&text, *at == '@' ? dir : at, *at == '@' ? strlen(dir) : 1);
    assert_ok(properties_parse(str_of(buf_text(&text)), &p, NULL));
    e = config_providers_resolve(p, originals, false, &reason);
    if (cases[i].error ? !e || !strstr(reason.text, cases[i].error) || strstr(reason.text, "hunter2") : e)
        fail_msg("case %zu: '%s'", i, reason.text);
    if (cases[i].value)
        assert_string_equal(properties_get(p, "ssl.key.password"), cases[i].value);
}

static void placeholders_are_resolved_or_refused(void **state)
{
    const char *parent = getenv("TMPDIR");
    OWNED_MEM char *dir = mem_printf("%s/klamm-providers-XXXXXX", parent ? parent : "/tmp");

    (void)state;
    assert_non_null(mkdtemp(dir));
    write_files(dir);
    assert_int_equal(setenv("KLAMM_SECRET", "hunter2", 1), 0);
    assert_int_equal(setenv("KLAMM_NESTED", "${env:KLAMM_SECRET}", 1), 0);
    assert_int_equal(setenv("KLAMM_EMPTY", "", 1), 0);
    for (size_t i = 0; i < ARRAY_LEN(cases); i++)
        check_case(i, dir);
    assert_ok(fs_remove_tree(fs_posix(), dir));
}

TEST_MAIN(TEST(placeholders_are_resolved_or_refused))
