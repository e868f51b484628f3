#include <unistd.h>

#include "agent/doctor/parts.h"
#include "agent/supervise/handed.h"
#include "agent/supervise/spawn.h"
#include "agent/supervise/wanted_file.h"
#include "api/doctor/finding.h"
#include "api/kafka/channel.h"
#include "api/kafka/routes.h"
#include "common/list.h"

enum { ANSWER_MS = 3000 };

struct asked {
    struct list node;
    struct answers *all;
    char *subject;
    struct kf_security *security;
    struct kf_channel *channel;
};

struct answers {
    struct look *look;
    struct loop *loop;
    struct list open;
};

static void end(struct asked *a)
{
    kf_channel_free(a->channel);
    kf_security_free(a->security);
    list_remove(&a->node);
    mem_free(a->subject);
    mem_free(a);
}

static void on_up(void *ctx)
{
    end(ctx);
}

static void say(const struct asked *a, const char *reason)
{
    finding_add(a->all->look->findings, FINDING_ERROR, "process", a->subject,
                "the process is running but not responding: %s\n"
                "Check its log.txt, under processes/ in the agent's data directory. If the agent is running, "
                "it restarts the process automatically.",
                reason);
}

static void on_down(void *ctx, err_t e, const char *reason)
{
    (void)e;
    say(ctx, reason);
    end(ctx);
}

static void ask(struct answers *all, const struct wanted_process *w)
{
    struct asked *a = mem_new(struct asked);
    struct kf_channel_options o = { .loop = all->loop,
                                    .host = w->address,
                                    .port = w->port,
                                    .client_id = "klamm-doctor",
                                    .connect_timeout_ms = ANSWER_MS,
                                    .up = on_up,
                                    .down = on_down,
                                    .ctx = a };
    struct why reason;

    *a = (struct asked){ .all = all,
                         .subject = look_subject(all->look, w),
                         .security = kf_security_new() };
    o.security = a->security;
    list_push(&all->open, &a->node);
    if (handed_security(w->files, a->security, &reason) ||
        kf_channel_new(&o, &a->channel, &reason)) {
        say(a, reason.text);
        end(a);
    }
}

static void look_at_one(void *ctx, struct wanted_process *w)
{
    struct answers *all = ctx;
    OWNED_MEM char *dir = look_dir(all->look, w);
    OWNED_MEM char *routes = mem_printf("%s/files/" WANTED_ROUTES, dir);
    int64_t launch;
    int fd = -1;
    pid_t pid;

    if (!w->gone && !w->stopped) {
        if (spawn_find(dir, &pid, &fd, &launch)) {
            close(fd);
            routes_add(routes);
            ask(all, w);
        } else {
            OWNED_MEM char *subject = look_subject(all->look, w);

            finding_add(
                all->look->findings, FINDING_ERROR, "process", subject,
                "the process is not running\n"
                "If the agent is not running, start it with `systemctl start klamm-agent`; it starts the "
                "process. To see why the process exited, read %s/log.txt.",
                dir);
        }
    }
    wanted_done(w);
}

/* Where klammd is asked, the agent has told it already who serves. */
void look_at_answers(struct look *l)
{
    struct answers all = { .look = l };
    struct why reason;

    if (l->of.exam || loop_new(&all.loop))
        return;
    list_init(&all.open);
    (void)wanted_file_load_all(l->of.data_dir, look_at_one, &all, &reason);
    while (!list_empty(&all.open) && !loop_turn(all.loop, ANSWER_MS))
        ;
    loop_free(all.loop);
}
