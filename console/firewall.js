// @ts-check
/** firewall - whether the nodes of a cluster enforce its security groups. */
import { get, target } from "./api.js";
import { note } from "./ui.js";

/** The answer of KlammDescribeFirewall, or null if it is not available. @param {string} arn */
export function firewallOf(arn) {
  return get(target("/klamm/v1/clusters/{}/firewall", [arn])).catch(() => null);
}

/** The fact for a cluster's summary. @param {any} firewall @returns {[string, string, string]} */
export function firewallFact(firewall) {
  const state = String(firewall?.state ?? "UNKNOWN").toLowerCase().replace("_", " ");
  return ["Security groups", state, (firewall?.securityGroups ?? []).join(", ")];
}

/** A warning if the groups are not enforced as configured, or allow no client. @param {any} firewall */
export function firewallNote(firewall) {
  if (firewall?.state === "NOT_ENFORCED") return note("warn", `Security groups are not enforced on ${firewall.reason}.`);
  if (firewall?.state === "UNKNOWN") return note("warn", `Changes to security groups do not reach ${firewall.reason}.`);
  const command = `klamm firewall allow ${firewall?.securityGroups?.[0]} --from CIDR`;
  return firewall?.state === "ENFORCED" && !firewall.admitsClients &&
    note("warn", `The security groups allow no clients except those on the cluster's nodes. To allow others, run: ${command}`);
}
