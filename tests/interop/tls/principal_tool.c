/* What klamm makes of each line: `dn TAB certificate`, or `rules TAB rules TAB name`. PrincipalOracle.java
 * says the same of Apache Kafka. */
#include <stdio.h>
#include <string.h>

#include <openssl/evp.h>
#include <openssl/x509.h>

#include "broker/config/principal_rules.h"
#include "common/tls/dn.h"

static void print_name(const char *base64)
{
    size_t n = strlen(base64);
    OWNED_MEM unsigned char *der = mem_zero(n + 1);
    int bytes = EVP_DecodeBlock(der, (const unsigned char *)base64, (int)n);
    const unsigned char *at = der;
    X509 *c = d2i_X509(NULL, &at, bytes);
    OWNED_MEM char *name = c ? dn_text(X509_get_subject_name(c)) : NULL;

    printf("=%s\n", name ? name : "");
    X509_free(c);
}

static void print_user(const char *rules, const char *name)
{
    OWNED(principal_rules) r = NULL;
    OWNED_MEM char *user = NULL;
    struct why why;

    if (principal_rules_new(str_of(rules), &r, &why)) {
        puts("refused");
        return;
    }
    user = principal_rules_apply(r, name);
    printf("%s%s\n", user ? "=" : "", user ? user : "none");
}

int main(void)
{
    char line[65536];

    while (fgets(line, sizeof(line), stdin)) {
        char *rest = line, *kind, *first;

        line[strcspn(line, "\n")] = '\0';
        kind = strsep(&rest, "\t");
        first = strsep(&rest, "\t");
        if (strcmp(kind, "dn") == 0)
            print_name(first);
        else
            print_user(first, rest ? rest : "");
    }
    return 0;
}
