/* Describes and lists cluster operations. */
#include "controlplane/msk/msk_handlers.h"
#include "controlplane/msk/serverless_view.h"
#include "controlplane/msk/shape.h"

static struct operation *find_operation(struct call *c)
{
    struct operation *o = store_operation(c->store, c->parameters[0]);

    if (!o)
        call_refuse(c, 404, "NotFoundException", "clusterOperationArn",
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
    unsigned left = 0;
    struct page page;

    c->answer = json_pack("{s:o}", "clusterOperationInfoList", items);
    if (!cluster || !call_page(c, &page))
        return;
    list_each (node, store_operations(c->store))
        left++;
    list_each(node, store_operations(c->store)) {
        const struct operation *o = list_item(node, struct operation, node);

        if (strcmp(o->cluster_arn, cluster->arn) == 0 && page_take(&page, page_key_newest(c, left)))
            json_array_append_new(items,
                                  v2 ? shape_operation_v2(c->store, o, shape_cluster_type(cluster), false)
                                     : shape_operation_v1(c->store, o));
        left--;
    }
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
