#include "controlplane/fleet/network/vpcs.h"

#include "common/json.h"

static const json_t *find_document(struct store *s, const char *id, const char *type)
{
    const json_t *document = store_document(s, DOCUMENT_EC2, id);
    const char *stored = json_get_text(document, VPCS_TYPE);

    return stored && strcmp(stored, type) == 0 ? document : NULL;
}

/* Returns the store's copy of the ID, so that a result does not depend on the caller's. */
static const char *get_stored_id(struct store *s, const char *id)
{
    return json_object_iter_key(json_object_iter_at(store_documents(s, DOCUMENT_EC2), id));
}

static const char *get_vpc_id(const struct config *config, const json_t *document)
{
    const char *id = json_get_text(document, "vpc");

    return id ? id : config->vpc_id;
}

static struct vpc get_default_vpc(const struct config *config)
{
    return (struct vpc){ config->vpc_id, config->vpc_cidr, config->security_group, true };
}

bool vpcs_find(struct store *s, const struct config *config, const char *id, struct vpc *ret)
{
    const json_t *document = id ? find_document(s, id, "vpc") : NULL;

    if (id && strcmp(id, config->vpc_id) == 0) {
        *ret = get_default_vpc(config);
        return true;
    }
    if (!document)
        return false;
    *ret = (struct vpc){ get_stored_id(s, id), json_get_text(document, "cidr"),
                         json_get_text(document, "defaultGroup"), false };
    return ret->cidr && ret->default_group;
}

static struct cidr get_range(const struct subnet *subnet)
{
    return (struct cidr){ subnet->network, subnet->mask, (unsigned)__builtin_popcount(subnet->mask) };
}

bool vpcs_find_subnet(struct store *s, const struct config *config, const char *id, struct vpc_subnet *ret)
{
    const struct subnet *configured = id ? config_subnet(config, id) : NULL;
    const json_t *document = id ? find_document(s, id, "subnet") : NULL;

    if (configured) {
        *ret = (struct vpc_subnet){ configured->id,   config->vpc_id,        configured->zone,
                                    configured->cidr, get_range(configured), true };
        return true;
    }
    if (!document)
        return false;
    *ret = (struct vpc_subnet){ .id = get_stored_id(s, id),
                                .vpc_id = get_vpc_id(config, document),
                                .zone = json_get_text(document, "zone"),
                                .cidr = json_get_text(document, "cidr") };
    return ret->zone && ret->cidr && cidr_parse(str_of(ret->cidr), &ret->range);
}

struct vpc vpcs_of_subnet(struct store *s, const struct config *config, const char *subnet_id)
{
    struct vpc_subnet subnet;
    struct vpc vpc;

    if (vpcs_find_subnet(s, config, subnet_id, &subnet) && vpcs_find(s, config, subnet.vpc_id, &vpc))
        return vpc;
    return get_default_vpc(config);
}

struct vpc vpcs_of_spec(struct store *s, const struct config *config, const json_t *spec)
{
    const json_t *ids = json_object_get(json_object_get(spec, "brokerNodeGroupInfo"), "clientSubnets");

    return vpcs_of_subnet(s, config, json_string_value(json_array_get(ids, 0)));
}

const char *vpcs_of_group(struct store *s, const struct config *config, const char *group_id)
{
    const json_t *document = store_document(s, DOCUMENT_EC2, group_id);

    if (strcmp(group_id, config->security_group) == 0)
        return config->vpc_id;
    return json_object_get(document, "rules") ? get_vpc_id(config, document) : NULL;
}

const struct subnet *vpcs_find_zone(const struct config *config, const char *zone)
{
    for (unsigned i = 0; i < config->subnets_n; i++)
        if (strcmp(config->subnets[i].zone, zone) == 0)
            return &config->subnets[i];
    return NULL;
}

void vpcs_list_zones(const struct config *config, struct buf *ret)
{
    for (unsigned i = 0; i < config->subnets_n; i++)
        if (vpcs_find_zone(config, config->subnets[i].zone) == &config->subnets[i])
            buf_printf(ret, "%s%s", i ? ", " : "", config->subnets[i].zone);
}

bool vpcs_find_address_pool(const struct config *config, const struct vpc_subnet *subnet, struct cidr *ret)
{
    const struct subnet *first = vpcs_find_zone(config, subnet->zone);

    if (!first)
        return false;
    *ret = subnet->is_configured || config->network == CONFIG_ADDRESSES ? subnet->range : get_range(first);
    return true;
}

const char *vpcs_get_client_range(struct store *s, const struct config *config, const char *id)
{
    struct vpc vpc;

    if (!vpcs_find(s, config, id, &vpc))
        return NULL;
    return !vpc.is_default && config->network == CONFIG_LOOPBACK ? "127.0.0.0/8" : vpc.cidr;
}
