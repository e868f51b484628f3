// @ts-check
/** create - the dialog that creates a replicator. */
import { begin } from "../act.js";
import { all } from "../api.js";
import { destinationFields } from "../destinations.js";
import { h } from "../dom.js";
import { quoted, value } from "../text.js";
import { field, note, say, select } from "../ui.js";
import { buildLogDelivery, describeFilters, filterFields, listFilterOptions, listLogOptions, readFilters, settingsList } from "./filters.js";
import { buildDirection, nameSide, replicatorHref, REPLICATORS } from "./model.js";

/** @typedef {"source" | "target"} Side @typedef {[string, string][]} Options */

const EXTERNAL = "external", PREFIXED = "PREFIXED_WITH_SOURCE_CLUSTER_ALIAS";
/** @type {Options} */
export const POSITIONS = [["LATEST", "Only new records"], ["EARLIEST", "All existing records"]];
/** @type {Options} */
export const NAMINGS = [[PREFIXED, "Prefixed with source alias"], ["IDENTICAL", "Identical"]];
/** @type {Options} */
const CODECS = ["SOURCE", "NONE", "GZIP", "SNAPPY", "LZ4", "ZSTD"].map((codec) => [codec, codec === "SOURCE" ? "Same as the source" : codec.toLowerCase()]);
/** @type {Options} */
const SECRET_LOGINS = [["SHA512", "SASL/SCRAM-SHA-512"], ["SHA256", "SASL/SCRAM-SHA-256"], ["mtls", "TLS client certificate"]];
/** @type {Options} */
const MANAGED_LOGINS = [["role", "Automatic"], ...SECRET_LOGINS];
/** @type {Options} */
const EXTERNAL_LOGINS = [...SECRET_LOGINS, ["plain", "SASL/PLAIN"], ["oauth", "SASL/OAUTHBEARER"], ["iam", "IAM access key"], ["tls", "None, with TLS"], ["plaintext", "None, without encryption"]];
/** The members of the secret that each method needs. @type {Record<string, string>} */
const SECRETS = { SHA512: "username and password", SHA256: "username and password", mtls: "certificate and privateKey", iam: "accessKeyId and secretAccessKey",
  plain: "username and password", oauth: "client_id and client_secret, and extension.NAME for each SASL extension" };
const LOGINS_WITH_OPTIONAL_TLS = ["SHA512", "SHA256", "plain", "oauth"];
/** These are off by default for a way back. */
const COPIED_SETTINGS = [["copyTopicConfigurations", "copy-configs"], ["copyAccessControlListsForTopics", "copy-acls"]];

/** Starts with the cluster's own subnets and security groups. @param {Side} side @param {any} [cluster] */
function networkFields(side, cluster) {
  const brokers = cluster?.provisioned?.brokerNodeGroupInfo, serverless = cluster?.serverless?.vpcConfigs?.[0];
  const list = (/** @type {string} */ name, /** @type {string} */ label, /** @type {string[]} */ ids = []) =>
    field(label, { name: `${side}${name}`, value: ids.join(", "), required: ids.length > 0 }, "IDs, separated by commas.");
  return h("details", { key: "network" }, h("summary.small", null, "Network"), h("div.stack.tight", null,
    h("div.pair", null, list("Subnets", "Subnets", serverless?.subnetIds || brokers?.clientSubnets), list("Groups", "Security groups", serverless?.securityGroupIds || brokers?.securityGroups)),
    h("p.hint", null, "The replicator's node joins these security groups. klamm prefers a node in a zone of the target's subnets.")));
}

/** @param {Side} side @param {any[]} clusters @param {{cluster: string, login: string, encryption: string}} chosen @param {() => void} redraw */
function sideFields(side, clusters, chosen, redraw) {
  const isExternal = chosen.cluster === EXTERNAL, logins = isExternal ? EXTERNAL_LOGINS : MANAGED_LOGINS, title = side === "source" ? "Source" : "Target";
  const login = logins.some(([id]) => id === chosen.login) ? chosen.login : logins[0][0];
  const isTlsOptional = isExternal && LOGINS_WITH_OPTIONAL_TLS.includes(login), hasTls = isTlsOptional ? chosen.encryption === "TLS" : login !== "plaintext";
  const choose = (/** @type {"cluster" | "login" | "encryption"} */ part) => (/** @type {any} */ e) => { chosen[part] = e.target.value; redraw(); };
  const text = (/** @type {string} */ name, /** @type {string} */ label, /** @type {string} */ hint, required = true) =>
    h("div", { key: name }, field(label, { name: `${side}${name}`, required }, hint));
  return h("div.stack", { key: side, role: "group", "aria-label": title }, h("h3.section", null, title),
    h("div.pair", null,
      select("Cluster", { name: side, required: true, onchange: choose("cluster") },
        [["", "Choose a cluster"], ...clusters.map((c) => /** @type {[string, string]} */ ([c.clusterArn, c.clusterName])), [EXTERNAL, "External Kafka cluster"]]),
      select("Authentication", { name: `${side}Login`, key: String(isExternal), onchange: choose("login") }, logins, login,
        login === "role" ? "IAM with the role if the cluster has IAM enabled, otherwise none." : "")),
    isExternal && [text("Brokers", "Bootstrap brokers", "HOST:PORT, separated by commas."), text("Id", "Kafka cluster ID", "The output of kafka-cluster.sh cluster-id. It is verified on connecting.")],
    SECRETS[login] && text("Secret", "ARN of the credentials' secret", `A Secrets Manager secret with the JSON members ${SECRETS[login]}.`),
    login === "iam" && text("Region", "Region of the cluster", ""),
    login === "oauth" && [text("TokenUrl", "Token endpoint", "The HTTPS URL that issues tokens for client credentials."),
      h("div", { key: "TokenAuth" }, select("Send the credentials", { name: `${side}TokenAuth` }, [["BASIC", "In a Basic header"], ["POST", "In the request body"]])),
      text("Scope", "Scopes", "Separated by spaces.", false), text("TokenCa", "Secret with the endpoint's CA", "An ARN. Leave empty to trust the node's certificate authorities.", false)],
    isTlsOptional && h("div", { key: "Encryption" }, select("Encryption", { name: `${side}Encryption`, onchange: choose("encryption") }, [["TLS", "TLS"], ["PLAINTEXT", "None"]], chosen.encryption)),
    isExternal && hasTls && text("Ca", "ARN of the CA's secret", "A secret with the JSON member certificate. Leave empty to trust the node's certificate authorities.", false),
    networkFields(side, clusters.find((c) => c.clusterArn === chosen.cluster)));
}

/** An item of `kafkaClusters`. @param {FormData} f @param {Side} side */
function readSide(f, side) {
  const text = (/** @type {string} */ name) => value(f, `${side}${name}`), login = text("Login"), secretArn = text("Secret");
  const clientAuthentication = login === "mtls" ? { mTLS: { secretArn } } : login === "iam" ? { iam: { secretArn, region: text("Region") } }
    : login === "plain" ? { saslPlain: { secretArn } }
    : login === "oauth" ? { saslOAuthBearer: { tokenEndpointUrl: text("TokenUrl"), clientCredentials: { tokenRequestSecretArn: secretArn },
      tokenEndpointAuthenticationMethod: text("TokenAuth"), scope: text("Scope") || undefined, tokenEndpointTlsCertificateArn: text("TokenCa") || undefined } }
    : SECRETS[login] ? { saslScram: { mechanism: login, secretArn } } : undefined;
  const list = (/** @type {string} */ name) => text(name).split(/[\s,]+/).filter(Boolean), subnetIds = list("Subnets"), groups = list("Groups");
  if (groups.length && !subnetIds.length) throw new Error(`The ${side}'s security groups require subnets. Enter subnets, or clear the groups.`);
  const vpcConfig = subnetIds.length ? { subnetIds, securityGroupIds: groups.length ? groups : undefined } : undefined;
  if (text("") !== EXTERNAL) return { amazonMskCluster: { mskClusterArn: text("") }, clientAuthentication, vpcConfig };
  return { apacheKafkaCluster: { apacheKafkaClusterId: text("Id"), bootstrapBrokerString: list("Brokers").join(",") }, clientAuthentication, vpcConfig,
    encryptionInTransit: login === "plaintext" ? undefined : { encryptionType: text("Encryption") || "TLS", rootCaCertificate: text("Ca") || undefined } };
}

/** @param {FormData} f */
function buildRequest(f) {
  const source = readSide(f, "source"), target = readSide(f, "target"), { topicReplication, consumerGroupReplication } = readFilters(f);
  const keepsCodec = value(f, "compression") === "SOURCE";
  return { replicatorName: value(f, "name"), description: value(f, "description") || undefined, serviceExecutionRoleArn: value(f, "role"),
    kafkaClusters: [source, target], logDelivery: buildLogDelivery(f),
    replicationInfoList: [{ ...buildDirection({ source, target }), targetCompressionType: keepsCodec ? "NONE" : value(f, "compression"),
      keepSourceCompression: keepsCodec || undefined, wayBack: value(f, "wayBack") === "on" || undefined,
      topicReplication: { ...topicReplication, startingPosition: { type: value(f, "position") }, topicNameConfiguration: { type: value(f, "naming") } },
      consumerGroupReplication: { ...consumerGroupReplication, consumerGroupOffsetSyncMode: value(f, "mode") } }] };
}

/** @param {FormData} f @param {Side} side */
function listSideOptions(f, side) {
  const cluster = readSide(f, side), login = cluster.clientAuthentication, ca = cluster.encryptionInTransit?.rootCaCertificate, oauth = login?.saslOAuthBearer;
  const options = { "": cluster.amazonMskCluster && nameSide(cluster), "-brokers": cluster.apacheKafkaCluster?.bootstrapBrokerString, "-id": cluster.apacheKafkaCluster?.apacheKafkaClusterId,
    "-scram": login?.saslScram?.secretArn, "-mechanism": login?.saslScram?.mechanism, "-mtls": login?.mTLS?.secretArn, "-iam": login?.iam?.secretArn, "-region": login?.iam?.region, "-ca": ca,
    "-plain": login?.saslPlain?.secretArn, "-oauth": oauth?.clientCredentials.tokenRequestSecretArn, "-token-url": oauth?.tokenEndpointUrl,
    "-token-auth": oauth?.tokenEndpointAuthenticationMethod.toLowerCase(), "-token-ca": oauth?.tokenEndpointTlsCertificateArn, "-scope": oauth?.scope,
    "-subnets": cluster.vpcConfig?.subnetIds.join(","), "-firewall": cluster.vpcConfig?.securityGroupIds?.join(",") };
  return [...Object.entries(options).filter(([, text]) => text).map(([name, text]) => `--${side}${name}=${quoted(text || "")}`),
    cluster.encryptionInTransit && !ca && `--${side}-${cluster.encryptionInTransit.encryptionType.toLowerCase()}`];
}

/** @param {FormData} f */
const buildCommand = (f) => [`klamm replicator create ${value(f, "name")} --role ${quoted(value(f, "role"))}`, ...listSideOptions(f, "source"), ...listSideOptions(f, "target"),
  `--start ${value(f, "position").toLowerCase()} --topic-names ${value(f, "naming") === PREFIXED ? "prefixed" : "identical"}`,
  `--compression ${value(f, "compression").toLowerCase()} --offset-sync ${value(f, "mode").toLowerCase()}`, ...listFilterOptions(readFilters(f)), ...listLogOptions(f),
  `--way-back ${value(f, "wayBack")}`, ...COPIED_SETTINGS.map(([name, option]) => value(f, "wayBack") === "on" && f.has(name) && `--${option} on`),
  value(f, "description") && `--description=${quoted(value(f, "description"))}`].filter(Boolean).join(" ");

/** @param {any} plan @param {FormData} f */
function reviewCreation(plan, f) {
  const { kafkaClusters: [source, target], replicationInfoList: [flow] } = buildRequest(f);
  return h("div.stack", null,
    value(f, "position") === "LATEST" && note("warn", "Records that are already in the source's topics will not be copied."),
    [source, target].filter((side) => side.apacheKafkaCluster && side.encryptionInTransit?.encryptionType !== "TLS")
      .map((side) => note("warn", `Records${side.clientAuthentication ? " and logins" : ""} are sent to or from ${nameSide(side)} without encryption.`)),
    (plan.risks || []).map((/** @type {string} */ risk) => note("", risk)),
    settingsList([["Source", nameSide(source)], ["Target", nameSide(target)], ["Topic names", new Map(NAMINGS).get(value(f, "naming"))], ...describeFilters(flow)]));
}

/** @param {any} e */
function applyWayBackDefaults(e) {
  for (const [name] of COPIED_SETTINGS) e.target.form.elements[name].checked = e.target.value === "off";
}

export async function createReplicator() {
  const clusters = await all("/api/v2/clusters", "clusterInfoList").catch((e) => say("bad", `Cannot create a replicator: ${e.message}`));
  if (!clusters) return;
  const source = { cluster: "", login: "", encryption: "TLS" }, target = { ...source };
  let redraw = () => {};
  begin({ title: "Create a replicator", verb: "Create replicator", redraws: (draw) => { redraw = draw; },
    fields: () => [
      field("Name", { name: "name", required: true, maxlength: 128, pattern: "[A-Za-z0-9][A-Za-z0-9\\-]*", autofocus: true }, "Letters, digits and hyphens."),
      field("Description", { name: "description", maxlength: 1024 }),
      field("ARN of the service execution role", { name: "role", required: true }, "An IAM role that kafka.amazonaws.com can assume. It needs access to the secrets, and to clusters with IAM authentication."),
      sideFields("source", clusters, source, redraw), sideFields("target", clusters, target, redraw),
      h("h3.section", null, "Options"), h("p.hint", null, "You cannot change these options later."),
      h("div.pair", null, select("Records to copy", { name: "position" }, POSITIONS), select("Topic names at the target", { name: "naming" }, NAMINGS),
        select("Compression at the target", { name: "compression" }, CODECS),
        select("Offset synchronization", { name: "mode" }, [["LEGACY", "Legacy"], ["ENHANCED", "Enhanced"]], "LEGACY", "Enhanced is for two opposite replicators with identical names."),
        select("Way back", { name: "wayBack", onchange: applyWayBackDefaults }, [["off", "No"], ["on", "Yes"]], "off", "Choose Yes if clients are moving away from the target. This requires identical names.")),
      h("h3.section", null, "Filters"), filterFields(), h("h3.section", null, "Log delivery"), destinationFields()],
    wish: (f) => ({ method: "POST", target: REPLICATORS, body: buildRequest(f) }), plan: reviewCreation, command: buildCommand,
    done: (answer) => { location.hash = replicatorHref(answer.replicatorName); } });
}
