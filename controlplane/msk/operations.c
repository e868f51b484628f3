/* Describes and lists cluster operations. */
#include "controlplane/msk/msk_handlers.h"
#include "controlplane/msk/serverless_view.h"
#include "controlplane/msk/shape.h"
#include "controlplane/store/operations.h"

bool operations_check_read(struct call *c)
{
    const char *failure = store_get_failure(c->store);

    if (failure)
        call_refuse(c, 500, "InternalServerErrorException", "", "klammd cannot read its %s.", failure);
    return !failure;
}

static struct operation *find_operation(struct call *c)
{
    struct operation *o = store_operation(c->store, c->parameters[0]);

    if (!o && operations_check_read(c))
        call_not_found(c, "clusterOperationArn",
                       "The ARN that you supplied doesn't identify an existing cluster operation: "
                       "%.*s",
                       STR_ARG(c->parameters[0]));
    return o;
}

void rest_describe_operation(struct call *c)
{
    const struct operation *o = find_operation(c);

    if (o)
        c->answer = json_pack("{s:o}", "clusterOperationInfo", shape_operation_v1(c->store, o));
}

void rest_describe_operation_v2(struct call *c)
{
    const struct operation *o = find_operation(c);
    const struct cluster *cluster = o ? store_cluster(c->store, str_of(o->cluster_arn)) : NULL;
    bool is_hidden = o && serverless_hides_operation(c, o);
    json_t *shape;

    if (!o)
        return;
    shape = shape_operation_v2(c->store, o, is_hidden ? "SERVERLESS" : shape_cluster_type(cluster), true);
    if (is_hidden) { /* MSK's block describes only changes of connectivity, which klamm does not make */
        json_object_del(shape, "provisioned");
        json_object_set_new(shape, "serverless", json_object());
    }
    c->answer = json_pack("{s:o}", "clusterOperationInfo", shape);
}

static void list(struct call *c, bool v2)
{
    struct cluster *cluster = call_cluster(c);
    json_t *items = json_array();
    OWNED(operation_cursor) cursor = NULL;
    struct page page;

    c->answer = json_pack("{s:o}", "clusterOperationInfoList", items);
    if (!cluster || !call_page(c, &page))
        return;
    cursor = operation_cursor_new(c->store, cluster->arn, NULL);
    while (!page.more && operation_cursor_next(cursor)) {
        const struct operation *o =
            page_take(&page, page_key_newest(c, cursor->number)) ? operation_cursor_read(cursor) : NULL;

        if (o)
            json_array_append_new(items,
                                  v2 ? shape_operation_v2(c->store, o, shape_cluster_type(cluster), false)
                                     : shape_operation_v1(c->store, o));
    }
    if (operations_check_read(c))
        page_end(c, &page);
}

void rest_list_operations(struct call *c)
{
    list(c, false);
}

void rest_list_operations_v2(struct call *c)
{
    list(c, true);
}
