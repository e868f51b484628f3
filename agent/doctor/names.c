#include <arpa/inet.h>
#include <netdb.h>
#include <string.h>

#include "agent/doctor/parts.h"
#include "api/doctor/finding.h"
#include "common/buf.h"
#include "common/json.h"

/* Whether `address` is among those of `name`; `ret`: the first of them, "" when there is none. */
static bool leads_to(const char *name, const char *address, char ret[INET6_ADDRSTRLEN])
{
    const struct addrinfo hints = { .ai_socktype = SOCK_STREAM };
    struct addrinfo *all = NULL;
    bool found = false;

    ret[0] = '\0';
    if (getaddrinfo(name, NULL, &hints, &all))
        return false;
    for (const struct addrinfo *at = all; at && !found; at = at->ai_next) {
        char text[INET6_ADDRSTRLEN] = "";

        (void)getnameinfo(at->ai_addr, at->ai_addrlen, text, sizeof(text), NULL, 0, NI_NUMERICHOST);
        found = !*address || strcmp(text, address) == 0;
        if (!ret[0])
            memcpy(ret, text, sizeof(text));
    }
    freeaddrinfo(all);
    return found;
}

/* The same is wrong with all of them as a rule: one finding names the first. */
void look_at_names(struct look *l)
{
    const json_t *names = json_object_get(l->of.exam, "names"), *unknown = NULL, *elsewhere = NULL;
    const char *dir = json_get_text_or_empty(l->of.exam, "namesDir");
    char found[INET6_ADDRSTRLEN], wrong[INET6_ADDRSTRLEN] = "";
    unsigned unknown_n = 0, elsewhere_n = 0;

    for (size_t i = 0; i < json_array_size(names); i++) {
        const json_t *name = json_array_get(names, i);

        if (!*json_get_text_or_empty(name, "name") ||
            leads_to(json_get_text_or_empty(name, "name"), json_get_text_or_empty(name, "address"), found))
            continue;
        if (!found[0] && !unknown_n++)
            unknown = name;
        if (found[0] && !elsewhere_n++) {
            elsewhere = name;
            memcpy(wrong, found, sizeof(found));
        }
    }
    if (unknown)
        finding_add(l->findings, FINDING_ERROR, "names", l->subject,
                    "%u of %zu broker host names do not resolve, such as %s (%s)\n"
                    "Configure your DNS server to load the file %s/hosts or %s/zone, which klammd writes on "
                    "its own host.",
                    unknown_n, json_array_size(names), json_get_text_or_empty(unknown, "name"),
                    json_get_text_or_empty(unknown, "address"), dir, dir);
    if (elsewhere)
        finding_add(
            l->findings, FINDING_ERROR, "names", l->subject,
            "%u of %zu broker host names resolve to the wrong address; for example, %s resolves to %s "
            "instead of %s\n"
            "Make your DNS server reload the file %s/hosts or %s/zone, which klammd writes on its own host.",
            elsewhere_n, json_array_size(names), json_get_text_or_empty(elsewhere, "name"), wrong,
            json_get_text_or_empty(elsewhere, "address"), dir, dir);
}
