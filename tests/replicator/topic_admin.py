"""Reads and changes the topic configurations and ACLs of a site (sites.py)."""
from typing import NamedTuple

from harness import until
from metadata_log import wait_until_applied
from sites import TOPIC_RESOURCE, check_results

AUTHORIZER = {"authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
              "allow.everyone.if.no.acl.found": "true"}
TOPIC_OVERRIDE, DELETE_OVERRIDE, ANY = 1, 1, 1
RESOURCES = {"Topic": 2, "Group": 3, "Cluster": 4, "TransactionalId": 5}
PATTERNS = {"Literal": 3, "Prefixed": 4}
PERMISSIONS = {"Deny": 2, "Allow": 3}
OPERATIONS = {"All": 2, "Read": 3, "Write": 4, "Create": 5, "Delete": 6, "Alter": 7, "Describe": 8,
              "DescribeConfigs": 10, "AlterConfigs": 11}


class Acl(NamedTuple):
    name: str
    user: str
    permission: str
    operation: str
    pattern: str = "Literal"
    resource: str = "Topic"


def read_overrides(site, topic):
    request = {"resources": [{"resource_type": TOPIC_RESOURCE, "resource_name": topic, "configuration_keys": None}]}
    results = site.call("DescribeConfigs", request, version=4)["results"]
    check_results(results)
    return {c["name"]: c["value"] for c in results[0]["configs"] if c["config_source"] == TOPIC_OVERRIDE}


def remove_override(site, topic, name):
    configs = [{"name": name, "config_operation": DELETE_OVERRIDE, "value": None}]
    request = {"resources": [{"resource_type": TOPIC_RESOURCE, "resource_name": topic, "configs": configs}]}
    check_results(site.call("IncrementalAlterConfigs", request)["responses"])
    wait_until_applied(site)


def find_name(names, number):
    return next(name for name, value in names.items() if value == number)


def read_acls(site):
    request = {"resource_type_filter": ANY, "resource_name_filter": None, "pattern_type_filter": ANY,
               "principal_filter": None, "host_filter": None, "operation": ANY, "permission_type": ANY}
    response = site.call("DescribeAcls", request, version=3)
    check_results([response])
    return {Acl(r["resource_name"], a["principal"].removeprefix("User:"), find_name(PERMISSIONS, a["permission_type"]),
                find_name(OPERATIONS, a["operation"]), find_name(PATTERNS, r["pattern_type"]),
                find_name(RESOURCES, r["resource_type"]))
            for r in response["resources"] for a in r["acls"]}


def create_acls(site, *acls):
    creations = [{"resource_type": RESOURCES[a.resource], "resource_name": a.name, "principal": f"User:{a.user}",
                  "resource_pattern_type": PATTERNS[a.pattern], "host": "*", "operation": OPERATIONS[a.operation],
                  "permission_type": PERMISSIONS[a.permission]} for a in acls]
    check_results(site.call("CreateAcls", {"creations": creations}, version=3)["results"])
    until(lambda: read_acls(site) >= set(acls), 30, f"{site.name} has the ACLs")


def delete_acl(site, acl):
    wanted = {"resource_type_filter": RESOURCES[acl.resource], "resource_name_filter": acl.name,
              "pattern_type_filter": PATTERNS[acl.pattern], "principal_filter": f"User:{acl.user}", "host_filter": "*",
              "operation": OPERATIONS[acl.operation], "permission_type": PERMISSIONS[acl.permission]}
    check_results(site.call("DeleteAcls", {"filters": [wanted]}, version=3)["filter_results"])
    until(lambda: acl not in read_acls(site), 30, f"{site.name} has deleted the ACL")
