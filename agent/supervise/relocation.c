#include "agent/supervise/relocation.h"

#include <string.h>

enum relocation_action relocation_decide(const struct relocation_view *v)
{
    if (!v->launched)
        return v->is_waiting && v->is_held(v->wanted) ? RELOCATION_LAUNCH : RELOCATION_NOTHING;
    if (v->node[0] && (v->is_superseded || strcmp(v->launched, v->node) != 0) && !v->is_held(v->launched))
        return RELOCATION_RESTART_QUICKLY;
    return strcmp(v->launched, v->wanted) != 0 && v->is_held(v->wanted) ? RELOCATION_RESTART
                                                                        : RELOCATION_NOTHING;
}
