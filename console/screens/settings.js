// @ts-check
/** settings - what a cluster's brokers run: Kafka's version, the instance type, the configuration. All that is chosen changes by one roll. */
import { begin } from "../act.js";
import { all, get, target } from "../api.js";
import { destinationsCard } from "../destinations.js";
import { h } from "../dom.js";
import { isExpress, rebalancingCard } from "../express.js";
import { count, versionLabel } from "../format.js";
import { fromBase64, quoted, slug, value } from "../text.js";
import { asCommands, card, code, facts, note } from "../ui.js";
import { configurationHref, revisionOf } from "./configurations.js";

/** What changes seldom is asked for once, for as long as the screen is shown. @param {import("../main.js").Context} ctx */
async function learnChoices({ arn, ui }) {
  ui.choices ||= Promise.all([get(target("/v1/compatible-kafka-versions", [], { clusterArn: arn })).catch(() => null),
    all("/klamm/v1/instance-types", "instanceTypes").catch(() => [])]);
  const [versions, types] = await ui.choices;
  return { versions: versions?.compatibleKafkaVersions[0]?.targetVersions || [], types };
}

/** @param {import("../main.js").Context} ctx */
async function load(ctx) {
  const [{ clusterInfo: cluster }, configurations, choices] = await Promise.all([get(target("/api/v2/clusters/{}", [ctx.arn])), all("/v1/configurations", "configurations").catch(() => []), learnChoices(ctx)]);
  const software = cluster.provisioned.currentBrokerSoftwareInfo, has = software.configurationArn;
  if (has && ctx.ui.shown !== `${has} ${software.configurationRevision}`) {
    ctx.ui.text = await revisionOf(has, software.configurationRevision).then((r) => fromBase64(r.serverProperties), () => "");
    ctx.ui.shown = `${has} ${software.configurationRevision}`;
  }
  return { cluster, software, type: cluster.provisioned.brokerNodeGroupInfo.instanceType, configurations, ...choices, busy: cluster.state !== "ACTIVE" };
}

/** The members that differ from what the cluster has. @param {import("../main.js").Context} ctx @param {FormData} f @returns {Record<string, any>} */
function changes(ctx, f) {
  const { software, type } = ctx.data, [arn, revision] = value(f, "configuration").split(" ");
  return { ...(value(f, "version") !== software.kafkaVersion ? { targetKafkaVersion: value(f, "version") } : {}), ...(value(f, "type") !== type ? { targetInstanceType: value(f, "type") } : {}),
    ...(arn && (arn !== software.configurationArn || Number(revision) !== software.configurationRevision) ? { configurationInfo: { arn, revision: Number(revision) } } : {}) };
}

/** MSK has a call for each change, klamm one for several. @type {Record<string, string>} */
const paths = { targetKafkaVersion: "version", targetInstanceType: "nodes/type", configurationInfo: "configuration" };

/** @param {import("../main.js").Context} ctx @param {FormData} f */
function wish(ctx, f) {
  const wanted = changes(ctx, f), names = Object.keys(wanted), body = { currentVersion: ctx.data.cluster.currentVersion, ...wanted };
  return names.length === 1 ? { method: "PUT", target: target(`/v1/clusters/{}/${paths[names[0]]}`, [ctx.arn]), body } : { method: "PATCH", target: target("/klamm/v1/clusters/{}", [ctx.arn]), body };
}

/** @param {import("../main.js").Context} ctx @param {FormData} f */
function command(ctx, f) {
  const { targetKafkaVersion: version, targetInstanceType: type, configurationInfo: info } = changes(ctx, f);
  const name = ctx.data.configurations.find((/** @type {any} */ c) => c.arn === info?.arn)?.name || info?.arn;
  if (info && !version && !type) return `klamm cluster configure ${ctx.name} ${quoted(name)} --revision ${info.revision}`;
  return [`klamm cluster update ${ctx.name}`, version && `--version ${version}`, type && `--type ${type}`, info && `--configuration ${quoted(name)} --revision ${info.revision}`].filter(Boolean).join(" ");
}

/** @param {string} name @param {string} label @param {[string, string][]} options @param {string} now @param {string} [hint] */
const choice = (name, label, options, now, hint) =>
  h("label.field", null, h("span", null, label), h("select", { name }, options.map(([id, text]) => h("option", { value: id, selected: id === now }, id === now ? `${text} (current)` : text))), hint && h("small", null, hint));

/** @param {any} t of KlammListInstanceTypes */
const typeText = (t) => `${t.instanceType.replace("kafka.", "")}: ${t.vcpus} vCPUs, ${t.memoryGiB} GiB`;

/** @param {import("../main.js").Context} ctx */
function change(ctx) {
  const { software, type, versions, types, configurations } = ctx.data, has = software.configurationArn ? `${software.configurationArn} ${software.configurationRevision}` : "";
  /** @type {[string, string][]} */
  const revisions = configurations.flatMap((/** @type {any} */ c) => Array.from({ length: Math.min(c.latestRevision.revision, 20) }, (_, i) => [`${c.arn} ${c.latestRevision.revision - i}`, `${c.name}, revision ${c.latestRevision.revision - i}`]));
  if (!revisions.some(([id]) => id === has)) revisions.unshift([has, has ? "current configuration" : "none"]);
  begin({ title: `Edit the settings of ${ctx.name}`, verb: "Apply changes",
    fields: () => [choice("version", "Kafka version", [software.kafkaVersion, ...versions].map((v) => [v, versionLabel(v)]), software.kafkaVersion, versions.length ? "You cannot downgrade after an upgrade." : "This is the latest version."),
      choice("type", "Instance type", types.length ? types.filter((/** @type {any} */ t) => isExpress(t.instanceType) === isExpress(type)).map((/** @type {any} */ t) => [t.instanceType, typeText(t)]) : [[type, type]], type), choice("configuration", "Configuration", revisions, has),
      h("p.hint", null, "All changes are applied together in one rolling restart.")],
    wish: (f) => wish(ctx, f), command: (f) => command(ctx, f), done: ctx.reload });
}

/** @type {import("../main.js").Screen} */
export const settings = {
  title: (ctx) => `Settings of ${ctx.name}`, label: "Settings", calls: 2, load,
  view: (ctx) => {
    const { cluster, software, type, versions, types, configurations, busy } = ctx.data, t = types.find((/** @type {any} */ one) => one.instanceType === type);
    const c = configurations.find((/** @type {any} */ one) => one.arn === software.configurationArn), newest = c?.latestRevision.revision;
    return [
      h("div.row.apart", null, h("h1", null, "Settings"), !busy && ["KlammUpdateCluster", "UpdateClusterKafkaVersion", "UpdateBrokerType", "UpdateClusterConfiguration"].some(ctx.may) && h("button.main", { type: "button", onclick: () => change(ctx) }, "Edit")),
      busy && note("busy", "An operation is in progress. You can edit the settings when it finishes. See ", h("a", { href: `#/clusters/${encodeURIComponent(ctx.name)}/operations` }, "Operations"), "."),
      card("Broker settings", facts([["Kafka version", software.kafkaVersion, versions.length ? `${versions[versions.length - 1]} is available` : "latest version"],
        ["Instance type", type.replace("kafka.", ""), t && `${t.vcpus} vCPUs, ${t.memoryGiB} GiB of memory`], ["Recommended partitions per broker", t ? `up to ${count(t.partitionsRecommended)}` : "–", t && `hard limit: ${count(t.partitionsMax)}`],
        ["Configuration", c ? h("a", { href: configurationHref(c.name) }, c.name) : software.configurationArn ? "name unavailable" : "none", software.configurationArn ? `revision ${software.configurationRevision}` : "klamm's defaults"]]), { key: "run" }),
      rebalancingCard(ctx, cluster),
      !cluster.serverless && destinationsCard(ctx, cluster),
      software.configurationArn && card("Properties", h("div.stack.tight", null, newest > software.configurationRevision && h("p.small", null, `The cluster uses revision ${software.configurationRevision}. Revision ${newest} is available.`), code(ctx.ui.text || "# none", "properties")), { key: "properties" }),
      asCommands({ klamm: `klamm cluster update ${ctx.name} --version ${versions[versions.length - 1] || software.kafkaVersion} --type ${type}\nklamm versions --for ${ctx.name}\nklamm types`,
        aws: [`aws kafka update-cluster-kafka-version --cluster-arn ${ctx.arn} \\`, `  --current-version ${cluster.currentVersion} --target-kafka-version ${versions[versions.length - 1] || software.kafkaVersion}`].join("\n"),
        Terraform: [`resource "klamm_cluster" "${slug(ctx.name)}" {`, `  name          = "${ctx.name}"`, `  kafka_version = "${software.kafkaVersion}"`, `  instance_type = "${type}"`,
          ...(software.configurationArn ? ["  configuration = {", `    arn      = "${software.configurationArn}"`, `    revision = ${software.configurationRevision}`, "  }"] : []), "}"].join("\n") }, ctx),
    ];
  },
};
