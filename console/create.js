// @ts-check
/** create - the dialog that creates a cluster. By default, the cluster requires IAM authentication and encrypts all traffic and data. */
import { begin, planView } from "./act.js";
import { all, call, get } from "./api.js";
import { buildLoggingInfo, destinationFields } from "./destinations.js";
import { h } from "./dom.js";
import { accessOf, exposureNote } from "./exposure.js";
import { isExpress } from "./express.js";
import { LEGACY_VERSION_HINT, versionLabel } from "./format.js";
import { quoted, value } from "./text.js";
import { checkbox, choices, facts, field, say, select } from "./ui.js";

const DEFAULT_KEY = "alias/aws/kafka", DEFAULT_TYPE = "kafka.m7g.large";
/** @type {[string, string][]} */
const TRANSPORTS = [["TLS", "TLS only"], ["TLS_PLAINTEXT", "TLS and plaintext"], ["PLAINTEXT", "Plaintext only"]];
/** @type {[string, string][]} */
const LEVELS = [["DEFAULT", "Basic"], ["PER_BROKER", "Per broker"], ["PER_TOPIC_PER_BROKER", "Per topic and broker"], ["PER_TOPIC_PER_PARTITION", "Per topic and partition"]];

/** All items of a KMS list operation. @param {string} operation @param {string} member */
async function listKms(operation, member) {
  const found = [];
  for (let marker; found.length < 1000;) {
    const answer = await call("POST", "/", { Limit: 100, Marker: marker }, { service: "kms", operation: `TrentService.${operation}` });
    found.push(...answer[member]);
    if (!(marker = answer.NextMarker)) break;
  }
  return found;
}

/** The user's own keys, named by an alias if they have one. @returns {Promise<[string, string][]>} */
async function listKeys() {
  const [keys, aliases] = await Promise.all([listKms("ListKeys", "Keys"), listKms("ListAliases", "Aliases")]);
  const names = new Map(aliases.map((a) => [a.TargetKeyId, a.AliasName]));
  return keys.filter((k) => !names.get(k.KeyId)?.startsWith("alias/aws/")).map((k) => [k.KeyArn, names.get(k.KeyId) || k.KeyId]);
}

/** What the dialog offers. An optional list that the user may not read is null, and becomes a text field. */
async function loadOffers() {
  const optional = (/** @type {Promise<any>} */ list) => list.catch(() => null);
  const [subnets, versions, types, groups, authorities, keys, configurations] = await Promise.all([all("/klamm/v1/subnets", "subnets"), all("/v1/kafka-versions", "kafkaVersions"),
    optional(all("/klamm/v1/instance-types", "instanceTypes")), optional(get("/klamm/v1/security-groups").then((a) => a.securityGroups)),
    optional(all("/klamm/v1/authorities", "authorities")), optional(listKeys()), optional(all("/v1/configurations", "configurations"))]);
  // The subnets are those of the default VPC, and a cluster's groups must be in its VPC.
  return { subnets, versions, types, groups: groups?.filter((/** @type {any} */ g) => g.vpcId === subnets[0].vpcId), authorities, keys, configurations };
}

/** @typedef {Awaited<ReturnType<typeof loadOffers>>} Offers */

/** A name such as 4.1.x or 4.1.x.kraft, which selects the same release as 4.1.0. @param {string} name */
const isAlias = (name) => parseInt(name, 10) >= 4 && name.includes(".x");

/** @param {string} type the chosen instance type */
function storageFields(type) {
  if (isExpress(type)) {
    return h("div.pair", { key: "express" }, select("Automatic rebalancing", { name: "rebalancing" }, [["ACTIVE", "Active"], ["PAUSED", "Paused"]], "ACTIVE"),
      h("p.hint", null, "Express brokers keep their records in the object store, so there is no storage size to choose."));
  }
  return h("div.pair", { key: "volumes" }, field("Storage per broker (GiB)", { name: "gib", type: "number", min: 1, max: 16384, value: "10", required: true }, "You can increase it later, but not reduce it."),
    select("Storage mode", { name: "storageMode" }, [["LOCAL", "Local"], ["TIERED", "Tiered"]], "LOCAL", "Tiered lets topics keep older records in the object store."));
}

/** @param {Offers} offers @param {string} type the chosen instance type @param {(e: Event) => void} onchange of that type */
function brokerFields({ subnets, versions, types, configurations }, type, onchange) {
  const chosen = [...new Map(subnets.map((s) => [s.availabilityZone, s])).values()].slice(0, 3);
  return [field("Name", { name: "name", required: true, maxlength: 64, pattern: "[A-Za-z0-9][A-Za-z0-9\\-]*", autofocus: true }, "Letters, digits and hyphens."),
    h("div.pair", null, field("Brokers", { name: "brokers", type: "number", min: 1, value: String(chosen.length), required: true }, "A multiple of the number of subnets."),
      types ? select("Instance type", { name: "type", onchange }, types.map((/** @type {any} */ t) => [t.instanceType, `${t.instanceType.replace("kafka.", "")}: ${t.vcpus} vCPUs, ${t.memoryGiB} GiB`]), DEFAULT_TYPE)
        : field("Instance type", { name: "type", value: DEFAULT_TYPE, required: true, oninput: onchange }),
      select("Kafka version", { name: "version" }, versions.map((v) => v.version).filter((v) => !isAlias(v)).reverse().map((v) => [v, versionLabel(v)]), undefined, LEGACY_VERSION_HINT),
      configurations?.length > 0 && select("Configuration", { name: "configuration" }, [["", "klamm's defaults"],
        ...configurations.map((/** @type {any} */ c) => [`${c.arn} ${c.latestRevision.revision}`, `${c.name}, revision ${c.latestRevision.revision}`])]),
      select("Detail of metrics", { name: "level" }, LEVELS)),
    h("div", null, storageFields(type)), // without this wrapper, replacing these fields would reset all later ones
    choices("Subnets", subnets.map((s) => checkbox("subnet", s.subnetId, s.subnetId, `${s.availabilityZone}, ${s.cidrBlock}`, chosen.includes(s))))];
}

/** @param {any} group */
const rulesText = (group) => (group.ingressRules.length ? `allows ${[...new Set(group.ingressRules.map((/** @type {any} */ r) => r.source))].join(", ")}` : "no ingress rules");

/** @param {Offers} offers */
function securityFields({ groups, authorities, keys }) {
  const active = authorities?.filter((/** @type {any} */ a) => a.status === "ACTIVE");
  return [h("h3.section", null, "Security"),
    choices("Authentication", checkbox("method", "iam", "IAM", "Access keys and IAM policies", true), checkbox("method", "scram", "SASL/SCRAM", "User names, passwords and ACLs"),
      active?.map((/** @type {any} */ a) => checkbox("authority", a.certificateAuthorityArn, "TLS client certificates", `Issued by ${a.subject}`)),
      checkbox("method", "unauthenticated", "Unauthenticated access", "Any client that can reach the cluster"),
      active?.length === 0 && h("p.hint", null, "To use TLS client certificates, first add a certificate authority with ", h("code", null, "klamm ca import"), ".")),
    !active && field("Certificate authorities for TLS client certificates", { name: "authority" }, "ARNs, separated by commas. Leave empty to accept no client certificates."),
    h("div.pair", null, select("Encryption for clients", { name: "transport" }, TRANSPORTS, "TLS", "Plaintext has no authentication."),
      select("Encryption between brokers", { name: "inCluster" }, [["true", "TLS"], ["false", "Plaintext"]], "true", "You cannot change this later.")),
    keys ? select("KMS key for data at rest", { name: "key" }, [[DEFAULT_KEY, `${DEFAULT_KEY} (managed by klamm)`], ...keys, ["", "None: follow encryption_at_rest in klammd.yaml"]], DEFAULT_KEY, "Volumes are encrypted on nodes that support it.")
      : field("KMS key for data at rest", { name: "key", value: DEFAULT_KEY }, "An ID, ARN or alias. If empty, encryption_at_rest in klammd.yaml decides whether the volumes are encrypted."),
    groups ? choices("Security groups", groups.map((/** @type {any} */ g) => checkbox("group", g.groupId, g.name, `${g.groupId}, ${rulesText(g)}`)),
      h("p.hint", null, "If you choose none, the cluster gets the default group. You cannot change the list later."))
      : field("Security groups", { name: "group" }, "IDs, separated by commas. If empty, the cluster gets the default group.")];
}

/** The values of checkboxes, or of a text field with commas. @param {FormData} f @param {string} name */
const listOf = (f, name) => f.getAll(name).flatMap((v) => String(v).split(/[\s,]+/)).filter(Boolean);

/** The member `provisioned` of CreateClusterV2. @param {FormData} f */
function provisionedOf(f) {
  const method = (/** @type {string} */ name) => ({ enabled: f.getAll("method").includes(name) });
  const authorities = listOf(f, "authority"), groups = listOf(f, "group"), [arn, revision] = value(f, "configuration").split(" ");
  if (!f.has("method") && !authorities.length) throw new Error("Choose at least one authentication method, or allow unauthenticated access.");
  return {
    kafkaVersion: value(f, "version"), numberOfBrokerNodes: Number(f.get("brokers")), enhancedMonitoring: value(f, "level"),
    configurationInfo: arn ? { arn, revision: Number(revision) } : undefined,
    brokerNodeGroupInfo: { instanceType: value(f, "type"), clientSubnets: listOf(f, "subnet"), securityGroups: groups.length ? groups : undefined,
      storageInfo: f.has("gib") ? { ebsStorageInfo: { volumeSize: Number(f.get("gib")) } } : undefined },
    storageMode: f.get("storageMode") || undefined, rebalancing: f.has("rebalancing") ? { status: f.get("rebalancing") } : undefined, loggingInfo: buildLoggingInfo(f),
    clientAuthentication: { sasl: { iam: method("iam"), scram: method("scram") }, unauthenticated: method("unauthenticated"),
      tls: authorities.length ? { enabled: true, certificateAuthorityArnList: authorities } : undefined },
    encryptionInfo: { encryptionInTransit: { clientBroker: value(f, "transport"), inCluster: value(f, "inCluster") === "true" },
      encryptionAtRest: value(f, "key") ? { dataVolumeKMSKeyId: value(f, "key") } : undefined },
  };
}

/** The security settings once more, above the plan. @param {any} plan @param {FormData} f @param {Offers} offers */
function review(plan, f, { keys }) {
  const provisioned = provisionedOf(f), access = accessOf(provisioned), key = value(f, "key");
  const methods = [access.iam && "IAM", access.scram && "SASL/SCRAM", access.certificates && "TLS certificates", access.unauthenticated && "none required"];
  return h("div.stack", null, exposureNote(provisioned),
    facts([["Authentication", methods.filter(Boolean).join(", ")], ["Client traffic", new Map(TRANSPORTS).get(value(f, "transport"))],
      ["KMS key", new Map(keys).get(key) || key || "not specified"], ["Security groups", listOf(f, "group").join(", ") || "default"]]), planView(plan, false));
}

/** @param {import("./main.js").Context} ctx */
export async function createCluster(ctx) {
  const offers = await loadOffers().catch((e) => say("bad", `Cannot create a cluster: ${e.message}`));
  if (!offers) return;
  let type = DEFAULT_TYPE, redraw = () => {};
  const chooseType = (/** @type {Event} */ e) => { type = /** @type {HTMLInputElement} */ (e.target).value.trim(); redraw(); };
  begin({ title: "Create a cluster", verb: "Create cluster", redraws: (draw) => { redraw = draw; },
    fields: () => [brokerFields(offers, type, chooseType), securityFields(offers), h("h3.section", null, "Broker log delivery"), destinationFields()].flat(),
    wish: (f) => ({ method: "POST", target: "/api/v2/clusters", body: { clusterName: value(f, "name"), provisioned: provisionedOf(f) } }),
    plan: (plan, f) => review(plan, f, offers),
    command: (f) => `aws kafka create-cluster-v2 --cluster-name ${value(f, "name")} --provisioned ${quoted(JSON.stringify(provisionedOf(f)).replace(/"([a-z])(\w*)":/g, (_, first, rest) => `"${first.toUpperCase()}${rest}":`))}`,
    done: async () => { document.dispatchEvent(new Event("clusters-changed")); await ctx.reload(); } });
}
