/* Any bytes as a form of AWS's query protocol: an object or a sentence. And what was read as the
 * text of an element, which lets no markup through. */
#include <stdlib.h>

#include "controlplane/call/form.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t n);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t n)
{
    struct why reason = { "" };
    json_t *o = form_read(str_make((const char *)data, n), &reason);
    OWNED_BUF xml = { 0 };
    unsigned marks = 0;
    json_t *answer;

    if (o ? !json_is_object(o) : !*reason.text)
        abort();
    answer = json_pack("{s:o}", "A", o ? o : json_object());
    form_print_text(&xml, str_make((const char *)data, n));
    for (size_t i = 0; i < xml.n; i++)
        marks += xml.p[i] == '<' || xml.p[i] == '>';
    form_print(answer, &xml);
    json_decref(answer);
    if (marks)
        abort();
    return 0;
}
