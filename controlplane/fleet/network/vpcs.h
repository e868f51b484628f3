/* vpcs - resolves the ID of a VPC, subnet or security group, whether klammd.yaml or the EC2 API defines it.
 *
 * The VPC of klammd.yaml is the default VPC, and the zones of its subnets are the installation's zones.
 * Other VPCs and subnets are documents in the store, under their IDs:
 *
 *   a VPC      ec2Type "vpc", cidr, defaultGroup, tags, optional attributes
 *   a subnet   ec2Type "subnet", cidr, zone, tags, optional vpc and attributes
 *
 * A subnet or security group without the member `vpc` belongs to the default VPC. The VPC and subnets of
 * klammd.yaml have a document only for their tags and attributes.
 *
 * All strings are borrowed from the configuration, or from the store until that document changes. */
#ifndef KLAMM_CONTROLPLANE_FLEET_NETWORK_VPCS_H
#define KLAMM_CONTROLPLANE_FLEET_NETWORK_VPCS_H

#include "common/buf.h"
#include "common/cidr.h"
#include "controlplane/config/config.h"
#include "controlplane/store/store.h"

#define VPCS_TYPE "ec2Type"

struct vpc {
    const char *id, *cidr, *default_group;
    bool is_default;
};

struct vpc_subnet {
    const char *id, *vpc_id, *zone, *cidr;
    struct cidr range;
    bool is_configured; /* in klammd.yaml */
};

/* These return false if `id` is NULL or unknown. */
bool vpcs_find(struct store *s, const struct config *config, const char *id, struct vpc *ret);
bool vpcs_find_subnet(struct store *s, const struct config *config, const char *id, struct vpc_subnet *ret);

/* Returns the VPC of a subnet, or the default VPC if `subnet_id` is NULL or unknown. */
struct vpc vpcs_of_subnet(struct store *s, const struct config *config, const char *subnet_id);
/* Returns the VPC of a cluster with that spec. */
struct vpc vpcs_of_spec(struct store *s, const struct config *config, const json_t *spec);
/* Returns the ID of the VPC of a security group, or NULL if there is no such group. */
const char *vpcs_of_group(struct store *s, const struct config *config, const char *group_id);

static inline bool vpcs_range_contains(const struct cidr *outer, const struct cidr *inner)
{
    return inner->bits >= outer->bits && cidr_has(outer, inner->network);
}

/* Returns the first subnet of klammd.yaml in the zone, or NULL if there is no such zone. */
const struct subnet *vpcs_find_zone(const struct config *config, const char *zone);
/* Appends the zones, separated by commas. */
void vpcs_list_zones(const struct config *config, struct buf *ret);

/* Finds the range from which brokers and controllers in the subnet get their addresses. With the `addresses`
 * driver, that is the subnet's own. The other drivers do not use the CIDR of a subnet from the API, which may
 * therefore be anything; they use the zone's first subnet in klammd.yaml. Returns false if the zone is no
 * longer in klammd.yaml. */
bool vpcs_find_address_pool(const struct config *config, const struct vpc_subnet *subnet, struct cidr *ret);

/* Returns the range that a VPC connection from that VPC admits, or NULL if `id` is not a VPC. It is the VPC's
 * CIDR, except that with the `loopback` driver a VPC from the API stands for this machine. */
const char *vpcs_get_client_range(struct store *s, const struct config *config, const char *id);

#endif
